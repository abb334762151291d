package follow

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestTenantsHaveTheirOwnAlert(t *testing.T) {
	l := NewLeader(Deps{Wall: time.Now})
	namespaces := map[bool]string{false: api.DefaultNamespace, true: "acme"}
	for _, namespace := range namespaces {
		l.workers[followKey{namespace, "site"}] = &worker{namespace: namespace, name: "site",
			health: api.FollowHealth{LastError: "no record", FailingSince: time.Now().Add(-2 * alertAfter)}}
	}
	conditions := l.Conditions()
	if len(conditions) != 2 {
		t.Fatalf("the alerts are %+v", conditions)
	}
	for _, c := range conditions {
		if !strings.Contains(c.Message, "for site in namespace "+namespaces[c.Tenant]+".") {
			t.Errorf("%+v", c)
		}
	}
}
