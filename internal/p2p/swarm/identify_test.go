package swarm

import (
	"errors"
	"testing"

	"github.com/multiformats/go-multiaddr"
)

// TestIdentify covers everything that can be at an address.
func TestIdentify(t *testing.T) {
	secret := newSecret()
	h := openHost(t, secret)
	other := openHost(t, secret)
	stranger := openHost(t, newSecret())
	if id, err := Identify(t.Context(), h, secret, other.Addrs()[0]); err != nil || id != other.ID() {
		t.Errorf("a peer of the deployment: %s, %v; want %s", id, err, other.ID())
	}
	for name, test := range map[string]struct {
		addr multiaddr.Multiaddr
		want error
	}{
		"itself":         {h.Addrs()[0], ErrSelf},
		"another secret": {stranger.Addrs()[0], ErrWrongSecret},
		"nobody":         {multiaddr.StringCast("/ip4/127.0.0.1/tcp/1"), ErrUnreachable},
		"unknown name":   {multiaddr.StringCast("/dns4/nobody.invalid/tcp/9096"), ErrUnreachable},
	} {
		if id, err := Identify(t.Context(), h, secret, test.addr); !errors.Is(err, test.want) {
			t.Errorf("%s: %s, %v; want %v", name, id, err, test.want)
		}
	}
}
