package mesh

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/x/rate"
	"github.com/multiformats/go-multiaddr"
)

// The test only asks for permission, and opens no socket.
func TestMembersAndOthersShareAnAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		members, slow := map[peer.ID]bool{}, rate.Limit{RPS: 0.2, Burst: 16}
		resources := Limits{Member: func(id peer.ID) bool { return members[id] }, PerIPv6: 8, Rate: slow, SiteRate: slow}.Apply(&network.NullResourceManager{})
		admit := func(name string, member bool) {
			for i := range 50 {
				members[peer.ID(fmt.Sprint(name, i))] = member
			}
		}
		// connect starts n handshakes at once, and then completes them.
		connect := func(what, name string, n, want int) (open []network.ConnManagementScope) {
			t.Helper()
			var begun []network.ConnManagementScope
			for i := range n {
				if s, err := resources.OpenConnection(network.DirInbound, true, multiaddr.StringCast(fmt.Sprintf("/ip6/2001:db8::%d/tcp/1", i))); err == nil {
					begun = append(begun, s)
				}
			}
			for i, s := range begun {
				if s.SetPeer(peer.ID(fmt.Sprint(name, i))) != nil {
					s.Done()
					continue
				}
				open = append(open, s)
			}
			if len(open) != want {
				t.Fatalf("%s: %d of %d were admitted, want %d", what, len(open), n, want)
			}
			return open
		}
		admit("member", true)
		connect("members at an unknown address", "member", 50, 8)
		connect("their retry", "member", 32, 32)
		time.Sleep(2 * time.Minute)
		connect("others beside them", "joining", 50, 8)
		connect("members beside others that are at their limits", "member", 50, 50)

		admit("joining", true)
		time.Sleep(2 * time.Minute)
		for _, want := range []int{8, 8, 0} { // the last exceeds the rate
			for _, s := range connect("others after those have joined", "other", 8, want) {
				s.Done()
			}
		}
		admit("member", false)
		time.Sleep(2 * time.Minute)
		connect("former members", "member", 50, 8)
	})
}
