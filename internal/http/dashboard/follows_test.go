package dashboard

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestFollowsShowTheServedVersion(t *testing.T) {
	f := newFixture(t)
	f.routes["GET /follows"] = respondAll(api.Follow{State: api.FollowFetching, Target: testCid(0), Served: testCid(1)})
	if p := f.get("/ui/follows"); !p.has(testCid(1).String()) {
		t.Errorf("status %d\n%s", p.Code, p.Body)
	}
}
