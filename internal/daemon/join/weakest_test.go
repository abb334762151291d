package join

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
)

func TestOneOpenMemberOpensTheCluster(t *testing.T) {
	closed := api.Restrictions{Private: true, GatewayAuth: true, Credentials: true}
	own := config.Config{GatewayDefault: config.GatewayRestricted} // it has the cluster's users
	for name, test := range map[string]struct {
		other  api.PeerReport
		shared bool
		want   api.Restrictions
	}{
		"closed":             {other: api.PeerReport{Wall: time.Now(), Restrictions: closed}, want: closed},
		"open":               {other: api.PeerReport{Wall: time.Now()}},
		"users not reported": {other: api.PeerReport{Wall: time.Now()}, shared: true, want: api.Restrictions{Credentials: true}},
		"never seen":         {want: closed},
	} {
		a := Access{Self: "self", Config: own, Users: func() (bool, bool) { return true, false },
			WithView: func(use func([]api.PeerView)) { use([]api.PeerView{{Report: test.other}}) }}
		if got := a.Weakest(test.shared); got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}
