package join

import (
	"maps"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

func TestClosureCoversAllMembers(t *testing.T) {
	closed := api.Restrictions{Private: true, GatewayAuth: true, Credentials: true}
	own := config.Config{GatewayDefault: config.GatewayRestricted} // it has the cluster's users
	for name, test := range map[string]struct {
		other  api.PeerReport
		shared bool
		want   managed.Closure
	}{
		"closed": {other: api.PeerReport{Wall: time.Now(), Restrictions: closed}, want: managed.ClosureOf(closed)},
		"open":   {other: api.PeerReport{Wall: time.Now()}, want: managed.Closure{"http.users": "some", "ipfs.gateway_auth": "some", "ipfs.public": "some"}},
		"users not reported": {other: api.PeerReport{Wall: time.Now()}, shared: true,
			want: managed.Closure{"http.users": "all", "ipfs.gateway_auth": "some", "ipfs.public": "some"}},
		"never seen": {want: managed.ClosureOf(closed)},
	} {
		a := Access{Self: "self", Config: own, Users: func() (bool, bool) { return true, false },
			WithView: func(use func([]api.PeerView)) { use([]api.PeerView{{Report: test.other}}) }}
		if got := a.Closure(test.shared); !maps.Equal(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
