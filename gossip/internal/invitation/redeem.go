package invitation

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"
)

var (
	// ErrRefused means that something has answered, and has not accepted the code. Another attempt would not help.
	ErrRefused = errors.New("the invitation was refused")
	// ErrNoAnswer means that no exchange has come to an end. Another attempt may help.
	ErrNoAnswer = errors.New("the invitation's issuer has not answered")
)

// Redeem offers the code at all addresses, of which only the issuer's accepts it. It calls save at most once, and
// returns that result if it does.
func Redeem(ctx context.Context, dial func(context.Context, string, string) (net.Conn, error), addrs []netip.AddrPort,
	code Code, claim Claim, save func(Grant) error,
) error {
	ctx, cancel := context.WithTimeout(ctx, exchangeTime)
	defer cancel()
	var (
		all     sync.WaitGroup
		once    sync.Once
		granted bool
		saveErr error
	)
	saveOnce := func(g Grant) error {
		once.Do(func() { granted, saveErr = true, save(g) })
		return saveErr
	}
	errs := make([]error, len(addrs))
	for i, addr := range addrs {
		all.Go(func() {
			conn, err := dial(ctx, "tcp", addr.String())
			if err != nil {
				errs[i] = err
				return
			}
			defer conn.Close()
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			if err := exchange(conn, code, claim, saveOnce); err != nil {
				errs[i] = fmt.Errorf("%v: %w", addr, err)
				return
			}
			cancel()
		})
	}
	all.Wait()
	switch err := errors.Join(errs...); {
	case granted:
		return saveErr
	case errors.Is(err, ErrRefused):
		return err
	default:
		return fmt.Errorf("%w: %w", ErrNoAnswer, err)
	}
}

func exchange(conn net.Conn, code Code, claim Claim, save func(Grant) error) error {
	cfg, err := code.tlsConfig(newcomer, issuer)
	if err != nil {
		return err
	}
	secure := tls.Client(bounded(conn), cfg)
	var grant Grant
	if err = json.NewEncoder(secure).Encode(claim); err == nil {
		err = json.NewDecoder(secure).Decode(&grant)
	}
	switch {
	case interrupted(err):
		return err
	case err != nil, len(grant.Keys) == 0:
		return ErrRefused
	}
	if err := save(grant); err != nil {
		return err
	}
	// The issuer closes the connection when it has the confirmation. The keys are saved even if that is lost.
	if conn.SetDeadline(time.Now().Add(time.Second)) == nil && json.NewEncoder(secure).Encode(confirmation{}) == nil {
		_, _ = secure.Read(make([]byte, 1))
	}
	return nil
}

// interrupted reports whether the connection has failed, as opposed to the handshake.
func interrupted(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "read" || op.Op == "write" // crypto/tls reports its alerts under other names
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
