package gossip

import (
	"errors"

	"heartbeat/gossip/internal/joining"
	"heartbeat/gossip/internal/keyring"
	"heartbeat/gossip/internal/sessions"
	"heartbeat/gossip/internal/swim"
)

var (
	// ErrClosed means that the node is closed and can no longer be used.
	ErrClosed = swim.ErrClosed
	// ErrLeft means that the node has left its cluster. Close it and start a new one.
	ErrLeft = swim.ErrLeft
	// ErrNotReplicated means that the node has left, but some of its sessions have reached no other member.
	ErrNotReplicated = sessions.ErrNotReplicated
	// ErrNoSuchMember means that this node knows no member with that name.
	ErrNoSuchMember = errors.New("no such member")
	// ErrNotFailed means that the member cannot be forced out, because it has not failed.
	ErrNotFailed = errors.New("only failed members can be forced out")
	// ErrNameConflict means that another node in the cluster already has this node's name.
	ErrNameConflict = joining.ErrNameConflict
	// ErrNoSuchKey means that the key is not installed.
	ErrNoSuchKey = keyring.ErrNone
	// ErrPrimaryKey means that the key cannot be removed until another one is made primary.
	ErrPrimaryKey = keyring.ErrPrimary
	// ErrKeyringFull means that a key must be removed before another can be installed.
	ErrKeyringFull = keyring.ErrFull
	// ErrNoDigest means that sync.digest is off.
	ErrNoDigest = errors.New("digests are turned off")
	// ErrNoKeyring means that the node runs without encryption.
	ErrNoKeyring = errors.New("encryption is not enabled")
)
