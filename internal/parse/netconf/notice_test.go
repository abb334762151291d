package netconf

import (
	"strings"
	"testing"
)

func TestPublicNotice(t *testing.T) {
	for _, test := range []struct {
		listen, routers []string
		want, not       string
	}{
		{KuboSwarm(), nil, "Open TCP port 4001 and UDP port 4001 to the internet", "are sent to"},
		{KuboSwarm(), []string{KuboRouter}, "are sent to cid.contact (", "/routing"},
		{[]string{"/ip6/::/tcp/4101", "/ip4/127.0.0.1/tcp/4002/ws"}, nil, "Open TCP port 4101 to", "4002"},
		{[]string{"/ip4/127.0.0.1/tcp/4001"}, nil, "beyond loopback", "Open"},
	} {
		if got := PublicNotice(test.listen, test.routers); !strings.Contains(got, test.want) || strings.Contains(got, test.not) {
			t.Errorf("%v, %v: %s", test.listen, test.routers, got)
		}
	}
}
