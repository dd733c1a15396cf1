package swim

import (
	"cmp"
	"errors"
	"io"
	"net/netip"
	"time"

	"heartbeat/gossip/wire"
)

// List returns the members of the node at addr, without joining it. timeout limits the dial. Its error is one that
// Explain has returned.
func (d *Detector) List(addr netip.AddrPort, timeout time.Duration) ([]wire.Listed, error) {
	members, err := d.askForMembers(addr, timeout)
	if err != nil {
		return nil, Explain(err)
	}
	return members, nil
}

func (d *Detector) askForMembers(addr netip.AddrPort, timeout time.Duration) ([]wire.Listed, error) {
	request, err := d.tap.WrapStream([]byte(wire.AskForMembers))
	if err != nil {
		return nil, err
	}
	conn, err := d.Dial(addr, timeout)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(d.cfg.TCPTimeout)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(request); err != nil {
		return nil, err
	}
	response, err := io.ReadAll(io.LimitReader(conn, wire.MaxListing))
	if len(response) == 0 { // otherwise a later error does not matter
		return nil, cmp.Or(err, io.EOF)
	}
	var keys [][]byte
	if d.cfg.Keys != nil {
		keys = d.cfg.Keys()
	}
	if response, _, err = wire.UnwrapStream(response, d.cfg.Label, keys); err != nil {
		return nil, errors.New("no installed keys could decrypt the response") // as memberlist words it, for Explain
	}
	members, refusal, err := wire.ReadListing(response)
	if refusal != "" {
		return nil, errors.New(refusal)
	}
	return members, err
}
