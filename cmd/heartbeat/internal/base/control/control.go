// Package control is a private Unix socket on which a daemon takes commands from its own user and root. Unlike a
// signal, a command has a result. Unlike the HTTP API, the socket does not depend on the configuration that is being
// reloaded.
//
// A connection carries one command with its argument, as a line of text, and one JSON response.
package control

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"syscall"
	"time"

	"heartbeat/gossip/httpapi"
)

// Handlers maps commands to their implementations. A result is sent as JSON.
type Handlers map[string]func(ctx context.Context, argument string) (any, error)

// Refused is the error of a handler, as the caller gets it.
type Refused string

func (r Refused) Error() string { return string(r) }

type response struct {
	Result any     `json:"result,omitempty"`
	Error  Refused `json:"error,omitempty"`
}

// ioTimeout keeps a stalled client from delaying the daemon's shutdown.
const ioTimeout = 5 * time.Second

// Listen creates the socket with mode 0600. It replaces a stale socket, but not one that is in use.
func Listen(ctx context.Context, path string) (net.Listener, error) {
	ln, err := httpapi.Listen(ctx, "unix:"+path)
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return nil, fmt.Errorf("another process is listening on %s", path)
	case err != nil:
		return nil, fmt.Errorf("cannot listen on %s: %w", path, cmp.Or(errors.Unwrap(err), err))
	}
	return ln, nil
}

// Serve handles commands until ctx ends. It then closes ln and waits for the handlers.
func Serve(ctx context.Context, ln net.Listener, handlers Handlers) {
	var active sync.WaitGroup
	defer active.Wait()
	context.AfterFunc(ctx, func() { _ = ln.Close() })
	for {
		conn, err := ln.Accept()
		switch {
		case err == nil:
			active.Go(func() { handle(ctx, conn, handlers) })
		case errors.Is(err, net.ErrClosed):
			return
		default: // out of file descriptors
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func handle(ctx context.Context, conn net.Conn, handlers Handlers) {
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(ioTimeout))
	line, err := bufio.NewReader(io.LimitReader(conn, 256)).ReadString('\n')
	if err != nil {
		return
	}
	command, argument, _ := strings.Cut(strings.TrimSpace(line), " ")
	var r response
	if handler := handlers[command]; handler == nil {
		r.Error = Refused(fmt.Sprintf("unknown command %q", command))
	} else if r.Result, err = handler(ctx, argument); err != nil {
		r = response{Error: Refused(err.Error())}
	}
	_ = conn.SetWriteDeadline(time.Now().Add(ioTimeout))
	_ = json.NewEncoder(conn).Encode(r) // the caller notices a missing response
}

// Call sends a command and decodes its result. An error other than Refused means that no response arrived.
func Call(ctx context.Context, path, command, argument string, result any) error {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", path)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	r := response{Result: result}
	if _, err = io.WriteString(conn, command+" "+argument+"\n"); err == nil {
		err = json.NewDecoder(conn).Decode(&r)
	}
	switch {
	case err != nil && ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("no response on %s: %w", path, err)
	case r.Error != "":
		return r.Error
	}
	return nil
}
