package control

import (
	"net"
	"time"
)

// Notify sends a message to the service manager's NOTIFY_SOCKET, as in sd_notify(3). It uses a new socket each time,
// because a restarted manager listens on another one at the same address. It blocks for at most a second.
func Notify(address, text string) error {
	// Package net takes a leading @ for an abstract socket, as systemd does.
	conn, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: address, Net: "unixgram"})
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := conn.SetWriteDeadline(time.Now().Add(time.Second)); err != nil {
		return err
	}
	_, err = conn.Write([]byte(text))
	return err
}
