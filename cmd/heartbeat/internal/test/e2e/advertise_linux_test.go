package e2e

import (
	"path/filepath"
	"testing"
)

func TestHostNameIsAdvertised(t *testing.T) {
	t.Parallel()
	first := newAgent(t, "n1", "NETWORK_ADVERTISE=localhost")
	addr := first.start().Advertise
	wantIn(t, addr, "127.0.0.1:")
	second := newAgent(t, "n2", "NETWORK_ADVERTISE=localhost")
	wantIn(t, second.fails("--join", "file:"+filepath.Join(t.TempDir(), "seeds")), "resolves only to the loopback address")
	second.run("--join", addr)
	eventually(t, first.says(0, "members", "n2"))
}
