package pinsvc

import (
	"slices"
	"testing"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestDelegatesBeginWithReachableAddresses(t *testing.T) {
	holder := func(addrs ...string) (p api.PinInfoShort) {
		for _, addr := range addrs {
			p.IPFSAddresses = append(p.IPFSAddresses, multiaddr.StringCast(addr))
		}
		return p
	}
	want := []string{"/dns4/a.example.org/tcp/1", "/ip4/198.51.100.2/tcp/1", "/ip4/198.51.100.1/tcp/1",
		"/ip4/10.0.0.1/tcp/1", "/ip4/10.0.0.3/tcp/1", "/ip4/127.0.0.1/tcp/1", "/ip6/::1/tcp/1"}
	got := delegates(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
		"a": holder(want[6], want[4], want[0], want[2]), "b": holder(want[5], want[1]), "c": holder(want[3]),
	}})
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A container's name is no address for a client that has a better one, and a relay comes after a direct address.
func TestDelegatesWorkFromOutside(t *testing.T) {
	const (
		browser = "/ip4/11.0.0.1/udp/1/webrtc-direct/certhash/uEiAsGPzpiPGQzSlVHRXrUCT5EkTV7YFrV4VZ3hpEKTd_zg"
		id      = "12D3KooWEks2S21Gd4MYnSnHgm2A4LE3Qj6HHYVeDQTErssuhrwe"
		relay   = "/ip4/11.0.0.0/tcp/1/p2p/" + id + "/p2p-circuit"
	)
	holder := func(addrs ...string) (p api.PinInfoShort) {
		for _, addr := range addrs {
			p.IPFSAddresses = append(p.IPFSAddresses, multiaddr.StringCast(addr))
		}
		return p
	}
	got := delegates(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
		"a": holder("/dns4/peer0/tcp/1", browser), "b": holder("/dns4/peer1/tcp/1"), "c": holder(relay),
	}})
	if want := []string{browser, relay, "/dns4/peer1/tcp/1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestDelegatesOmitWhatCannotBeDialled(t *testing.T) {
	const (
		public, other  = "/ip4/11.0.0.1/tcp/1", "/ip4/11.0.0.2/tcp/1"
		documentation  = "/ip4/203.0.113.1/tcp/1"
		lan, linkLocal = "/ip4/10.0.0.1/tcp/1", "/ip4/169.254.0.1/tcp/1"
		name, loopback = "/dns4/peer0/tcp/1", "/ip4/127.0.0.1/tcp/1"
	)
	for title, c := range map[string]struct{ up, down, want []string }{
		"a holder is down":         {[]string{loopback, other}, []string{public, lan}, []string{other, loopback}},
		"all holders are down":     {nil, []string{loopback, public}, []string{public, loopback}},
		"only local addresses":     {[]string{loopback, name, lan}, nil, []string{name, lan, loopback}},
		"local addresses are last": {[]string{loopback, name, lan, linkLocal, public}, nil, []string{public, lan, linkLocal, loopback}},
		"a documentation address":  {[]string{name, lan, documentation}, nil, []string{documentation, lan}},
	} {
		got := delegates(api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{
			"a": holderAt(api.StatusClusterError, c.down), "b": holderAt(api.StatusPinning, c.up),
		}})
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", title, got, c.want)
		}
	}
}

func holderAt(status api.TrackerStatus, addrs []string) api.PinInfoShort {
	p := api.PinInfoShort{Status: status}
	for _, addr := range addrs {
		p.IPFSAddresses = append(p.IPFSAddresses, multiaddr.StringCast(addr))
	}
	return p
}
