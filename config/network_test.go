package config

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

const (
	outsideID   = "12D3KooWEks2S21Gd4MYnSnHgm2A4LE3Qj6HHYVeDQTErssuhrwe"
	outsideNode = "/ip4/127.0.0.1/tcp/1/p2p/" + outsideID
	otherNode   = "/ip4/127.0.0.1/tcp/2/p2p/12D3KooWEwHpUvuCFaAkzi72it2UgiegkVkiBhPZyoZLvck7amTh"
)

func loadFlags(flags map[string]string) (Effective, error) {
	return Load("", func(string) (string, bool) { return "", false }, flags)
}

func TestNetworkSettingsAreValidated(t *testing.T) {
	for _, test := range []struct{ key, value, problem string }{
		{"ipfs.bootstrap", "", ""},
		{"ipfs.bootstrap", "auto," + outsideNode, ""},
		{"ipfs.bootstrap", "/dnsaddr/ipfs.example/p2p/" + outsideID, ""},
		{"ipfs.bootstrap", "/ip4/127.0.0.1/tcp/1", "peer ID"},
		{"ipfs.bootstrap", "none", "peer ID"},
		{"ipfs.peering", outsideNode, ""},
		{"ipfs.peering", "auto", "peer ID"},
		{"ipfs.peering", "/p2p/" + outsideID, ""},
		{"ipfs.bootstrap", "/p2p/" + outsideID, "address before the peer ID is missing"},
		{"ipfs.delegated_routers", "https://router.example/,http://127.0.0.1:1/routing/v1/providers", ""},
		{"ipfs.delegated_routers", "auto", "not a URL"},
		{"ipfs.delegated_routers", "router.example:443", "not a URL"},
		{"ipfs.delegated_routers", "https://router.example/routing/v1", "without a path"},
		{"ipfs.delegated_routers", "https://router.example?key=1", "without a path"},
		{"ipfs.delegated_routers", "https://me:hunter2@router.example", "password"},
		{"ipfs.append_announce", "/ip4/203.0.113.1,/ip6/2001:db8::1/udp/4001/webrtc-direct,/dns4/a.example/tcp/443/tls/ws", ""},
		{"ipfs.append_announce", "203.0.113.1", "not a multiaddr"},
		{"ipfs.append_announce", "/tcp/4001", "not a multiaddr"},
		{"ipfs.append_announce", "/ip4/0.0.0.0/tcp/4001", "nobody can dial"},
		{"ipfs.append_announce", "/ip4/203.0.113.1/tcp/0", "port 0"},
		{"ipfs.append_announce", "/dns4/a.example/udp/0/quic-v1", "port 0"},
		{"ipfs.append_announce", "/ip4/203.0.113.1/udp/4001", "add /quic-v1"},
		{"ipfs.append_announce", "/ip4/203.0.113.1/tcp/4001/p2p/" + outsideID, "remove /p2p/"},
		{"ipfs.append_announce", "/dnsaddr/a.example,/ip4/203.0.113.1/tcp/4001/p2p/" + outsideID + "/p2p-circuit", ""},
		{"ipfs.http_private_networks", "10.1.0.0/16, 192.168.1.5,fd00::/8", ""},
		{"ipfs.http_private_networks", "gateway.example", "not an IP address"},
		{"ipfs.http_private_networks", "10.1.2.3/8", "beyond its prefix length"},
		{"ipfs.dns_resolvers", "eth:https://dns.example/dns-query,.:http://127.0.0.1:1/q,corp.example.:", ""},
		{"ipfs.dns_resolvers", "https://dns.example/dns-query", "DOMAIN:URL"},
		{"ipfs.dns_resolvers", "eth:http://dns.example/q", "needs https"},
		{"ipfs.dns_resolvers", "eth:192.0.2.1", "not a URL"},
		{"ipfs.dns_resolvers", "*.eth:https://dns.example", "not a domain"},
		{"ipfs.dns_resolvers", "eth:https://a.example,eth.:https://b.example", "twice"},
	} {
		_, err := loadFlags(map[string]string{test.key: test.value})
		switch {
		case test.problem == "" && err != nil:
			t.Errorf("%s=%s: %v", test.key, test.value, err)
		case test.problem == "":
		case err == nil || !strings.Contains(err.Error(), test.problem) || !strings.Contains(err.Error(), test.key) || strings.Contains(err.Error(), "hunter2"):
			t.Errorf("%s=%s: %v, want %q", test.key, test.value, err, test.problem)
		}
	}
}

func TestPrivatePeerUsesOnlyAdmittedNodes(t *testing.T) {
	flags := map[string]string{"ipfs.bootstrap": "auto," + outsideNode + "," + otherNode, "ipfs.peering": outsideNode + "," + otherNode, "ipfs.admit": outsideID,
		"ipfs.delegated_routers": "https://router.example", "ipfs.http_retrieval": "true", "ipfs.dns_resolvers": ".:https://dns.example"}
	public, err := loadFlags(flags)
	if err != nil {
		t.Fatal(err)
	}
	if got := public.Network(); len(got.Bootstrap) != 3 || len(got.Peering) != 2 || len(got.DelegatedRouters) != 1 || !got.HTTPRetrieval || len(got.DNSResolvers) != 1 || len(public.Warnings()) > 0 {
		t.Errorf("a public peer uses %+v and warns %q", got, public.Warnings())
	}
	flags["ipfs.public"] = "false"
	private, err := loadFlags(flags)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := private.Network(), (Network{Bootstrap: []string{outsideNode}, Peering: []string{outsideNode}}); !reflect.DeepEqual(got, want) {
		t.Errorf("a private peer uses %+v, want %+v", got, want)
	}
	if got := private.Warnings(); len(got) != 5 {
		t.Errorf("want a warning for each ignored setting, got %q", got)
	}
}

func TestHTTPPrivateNetworks(t *testing.T) {
	e, err := loadFlags(map[string]string{"ipfs.http_private_networks": "10.1.0.0/16, 192.168.1.5"})
	if got := fmt.Sprint(e.IPFSNetwork.HTTPRanges()); err != nil || got != "[10.1.0.0/16 192.168.1.5/32]" {
		t.Errorf("%s, %v", got, err)
	}
}
