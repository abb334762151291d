package mesh

import (
	"fmt"
	"strings"
	"testing"

	"github.com/multiformats/go-multiaddr"
)

func parse(list string) (addrs []multiaddr.Multiaddr) {
	for text := range strings.FieldsSeq(list) {
		addrs = append(addrs, multiaddr.StringCast(text))
	}
	return multiaddr.Unique(addrs)
}

func TestAnnouncedHostServesBothSwarms(t *testing.T) {
	const own = "/ip4/127.0.0.1/tcp/5 /ip4/10.0.0.1/tcp/4001 /ip4/10.0.0.1/udp/4002/quic-v1 /ip4/192.0.2.9/tcp/6/p2p-circuit "
	for announced, added := range map[string]string{
		"/ip4/192.0.2.1/tcp/9096":     "/ip4/192.0.2.1/tcp/4001 /ip4/192.0.2.1/udp/4002/quic-v1",
		"/dns4/peer.invalid/tcp/9096": "/dns4/peer.invalid/tcp/4001 /dns4/peer.invalid/udp/4002/quic-v1",
		"/ip6/2001:db8::1/tcp/9096":   "", "/ip4/127.0.0.1/tcp/9096": "", "/ip4/10.0.0.1/tcp/9096": "", "": "",
	} {
		if got := (Announced{announced}).Extend(parse(own)); fmt.Sprint(got) != fmt.Sprint(parse(own+added)) {
			t.Errorf("%s: %s", announced, got)
		}
	}
}

func TestRenumberedMachineAdvertisesItsNewAddress(t *testing.T) {
	var interfaces Interfaces
	listen := parse("/ip4/0.0.0.0/tcp/1 /p2p-circuit")
	interfaces.update(parse("/ip4/10.0.0.1"), listen)
	lost := interfaces.update(parse("/ip4/10.0.0.2"), listen)
	got := fmt.Sprint(lost, interfaces.Correct(parse("/ip4/10.0.0.1/tcp/1 /ip4/192.0.2.1/tcp/1")))
	if got != "[10.0.0.1] [/ip4/192.0.2.1/tcp/1 /ip4/10.0.0.2/tcp/1]" {
		t.Errorf("lost and advertised: %s", got)
	}
}
