package announce

import (
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/host/autonat"
	"github.com/libp2p/go-libp2p/p2p/host/peerstore/pstoremem"
	"github.com/libp2p/go-libp2p/p2p/protocol/autonatv2"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	ownTCP    = "/ip4/1.2.3.4/tcp/4001"
	ownQUIC   = "/ip4/1.2.3.4/udp/4001/quic-v1"
	ownIPv6   = "/ip6/2a00::1/tcp/4001"
	inLAN     = "/ip4/10.0.0.1/tcp/4001"
	elsewhere = "/ip4/5.6.7.8/tcp/4001"
	named     = "/dns4/peer0.example.org/tcp/4001"
	viaRelay  = "/ip4/9.9.9.9/tcp/4001/p2p/QmNnooDu7bfjPFoTZYxMNLWUQJyrVwtbZg5gBMjTezGAJN/p2p-circuit"
)

func addrs(texts ...string) (out []multiaddr.Multiaddr) {
	for _, text := range texts {
		out = append(out, multiaddr.StringCast(text))
	}
	return out
}

func TestVerdict(t *testing.T) {
	const open, closed = network.ReachabilityPublic, network.ReachabilityPrivate
	const direct, relayed, none, unknown = api.ReachabilityDirect, api.ReachabilityRelayed, api.ReachabilityNone, api.ReachabilityUnknown
	own := addrs(ownTCP, ownQUIC)
	for name, c := range map[string]struct {
		Evidence
		want   api.Reachability
		remedy string
	}{
		"not tested":             {Evidence{published: own, pending: own}, unknown, ""},
		"half tested":            {Evidence{published: own[1:], failed: own[:1], pending: own[1:]}, unknown, ""},
		"v1 passed":              {Evidence{published: own, pending: own, overall: open}, direct, ""},
		"v1 failed":              {Evidence{published: own, pending: own, overall: closed}, none, "Open the ports"},
		"only IPv6 passed":       {Evidence{published: addrs(ownIPv6), passed: addrs(ownIPv6), failed: own, overall: closed}, direct, ""},
		"v2 failed":              {Evidence{published: addrs(inLAN), failed: own}, none, "Open the ports"},
		"opened after v2 failed": {Evidence{published: addrs(inLAN), failed: own, overall: open}, none, "restart"},
		"relay":                  {Evidence{published: addrs(inLAN, viaRelay), failed: own}, relayed, "Open the ports"},
		"relay, no address":      {Evidence{published: addrs(inLAN, viaRelay)}, relayed, "Forward"},
		"relay in the LAN":       {Evidence{published: addrs(inLAN + "/p2p-circuit")}, none, "Forward"},
		"announces the LAN":      {Evidence{published: addrs(inLAN), passed: own, failed: addrs(ownIPv6), overall: open}, none, "ipfs.announce"},
		"announces a container":  {Evidence{published: addrs("/dns4/peer0/tcp/4001", "/dns4/app/tcp/4001"), overall: open}, none, "ipfs.announce"},
		"announces a pod":        {Evidence{published: addrs("/dns4/holdfast-0.holdfast-peers/tcp/4001"), overall: open}, none, "ipfs.announce"},
		"announces a name":       {Evidence{published: addrs(named, "/dns4/a.Example.ORG./tcp/1"), passed: own}, direct, ""},
		"announces its NAT":      {Evidence{published: own, overall: open}, direct, ""},
		"announces what failed":  {Evidence{published: own, failed: own}, none, "Open the ports"},
		"name of a balancer":     {Evidence{published: addrs(named), failed: own, overall: closed}, unknown, "swarm connect"},
		"address of a balancer":  {Evidence{published: addrs(elsewhere), failed: own, overall: closed}, unknown, "swarm connect"},
		"mistyped port":          {Evidence{published: addrs("/ip4/1.2.3.4/tcp/4002"), passed: own, overall: closed}, unknown, "swarm connect"},
		"name, mistyped port":    {Evidence{published: addrs("/dns4/a.example.org/tcp/4002"), passed: own}, unknown, "swarm connect"},
		"name, other transport":  {Evidence{published: addrs(named), passed: own[1:], failed: own[:1]}, unknown, "swarm connect"},
		"forwarded port":         {Evidence{published: addrs("/ip4/1.2.3.4/tcp/4002"), passed: own, overall: open}, direct, ""},
		"mistyped address":       {Evidence{published: addrs(elsewhere), passed: own, overall: open}, unknown, "swarm connect"},
	} {
		if got := c.verdict(); got.state != api.ReachabilityDisconnected || got.announces {
			t.Errorf("%s, without the DHT: %+v", name, got)
		}
		c.connected = true
		if got := c.verdict(); got.state != c.want || !strings.Contains(got.remedy, c.remedy) || (got.remedy == "") != (c.remedy == "") {
			t.Errorf("%s: %+v, want %s and %q", name, got, c.want, c.remedy)
		}
	}
}

func TestMembersAreNoAutoNATServers(t *testing.T) {
	plain, err := pstoremem.NewPeerstore()
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	store := TestedByOutsiders(plain, func(id peer.ID) bool { return id == "member" })
	if _, ok := peerstore.GetCertifiedAddrBook(store); !ok {
		t.Error("it stores no signed records")
	}
	all := []protocol.ID{autonatv2.DialBackProtocol, autonat.AutoNATProto, autonatv2.DialProtocol}
	for id, want := range map[peer.ID][]protocol.ID{"member": all[:1], "outsider": all} {
		if err := store.SetProtocols(id, all...); err != nil {
			t.Fatal(err)
		}
		if got, err := store.SupportsProtocols(id, all...); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: %v, %v", string(id), got, err)
		}
	}
}
