package seeds

import (
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestSameFamily(t *testing.T) {
	v4, v6, mapped := netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("::1"), netip.MustParseAddr("::ffff:10.0.0.1")
	all := []netip.Addr{v6, v4, mapped}
	equal := cmpopts.EquateComparable(netip.Addr{})
	if diff := cmp.Diff([]netip.Addr{v4, mapped}, sameFamily(all, v4), equal); diff != "" {
		t.Errorf("for IPv4 (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]netip.Addr{v6}, sameFamily(all, v6), equal); diff != "" {
		t.Errorf("for IPv6 (-want +got):\n%s", diff)
	}
}
