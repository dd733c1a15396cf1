//go:build system

package e2e

import (
	"os"
	"testing"

	"heartbeat/simulator/testtier"
)

func TestManagementAddressDoesNotReplaceTheDataLink(t *testing.T) {
	testtier.System(t)
	l := newLAN(t)
	l.host("10.9.0.1/24").launch("n1")
	h := l.host("10.9.0.2/24").addUplink()
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/web.yaml", []byte("{name: web, port: 80}"), 0o600); err != nil {
		t.Fatal(err)
	}
	n2 := h.launch("n2", seed1, "SERVICES_DIR="+dir)
	eventually(t, n2.saved("identity", `"member":true`))
	h.do("ip", "address", "flush", "dev", "eth0")
	eventually(t, n2.says(1, "health --ready", "no longer on any interface"))
	n2.crash()
	n2.start()
	eventually(t, n2.saved("services.state", "connection refused at 10.0.2.15:80"))
	if err := n2.stop(); err != nil {
		t.Fatal(err)
	}
	atOnce(t, n2.saved("identity", `"addr":"10.9.0.2:7946"`))
}
