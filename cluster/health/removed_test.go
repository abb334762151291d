package health

import (
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestRemovedPeerDoesNotBlameTheLeader(t *testing.T) {
	raise := func(name string) func() []api.Condition {
		return func() []api.Condition { return []api.Condition{{Name: name}} }
	}
	c := &conditions{own: raise(api.AlertNoLeader), external: raise(api.AlertNotMember)}
	if got := c.current(time.Now()); len(got) != 1 || got[0].Name != api.AlertNotMember {
		t.Errorf("the alerts are %+v", got)
	}
}
