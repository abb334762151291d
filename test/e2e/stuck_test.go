//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The leader holds a pin of nonexistent content, and dies. The pin is stuck but is not a last copy,
// and the reports about a complete pin stay correct.
func TestStuckPinIsNotLastCopy(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, nil)
	victim := c.leader()
	others := slices.DeleteFunc(slices.Clone(c.peers), func(p *testPeer) bool { return p == victim })
	via, missing := others[0], rawCid(t, 28, 1).String()
	via.mustCtl(time.Minute, "pin", "add", "--replication-min", "1", "--replication-max", "1", "--allocations", victim.id.String(), missing)
	params := api.NewAddParams()
	params.UserAllocations = []peer.ID{victim.id, via.id}
	complete, err := victim.addBytes(t.Context(), []byte("complete on two peers"), params)
	if err != nil {
		t.Fatal(err)
	}
	var since time.Time
	eventually(t, startTime, "the pin is listed as stuck while the voters poll its holder twice", func(context.Context) error {
		out, _, err := via.ctl(time.Minute, "status", "--filter", "stuck")
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out, missing) || strings.Contains(out, complete.String()) {
			since = time.Time{}
			return fmt.Errorf("stuck are %q", out)
		}
		if since.IsZero() {
			since = time.Now()
		}
		if time.Since(since) < 5*time.Second {
			return fmt.Errorf("stuck since %s", since)
		}
		return nil
	})
	if out := via.mustCtl(time.Minute, "changes"); strings.Contains(out, "PINNED") {
		t.Errorf("changes:\n%s", out)
	}
	victim.kill()
	eventually(t, startTime, "the holder is shown as down", func(context.Context) error {
		if out, _, _ := via.ctl(time.Minute, "pin", "explain", complete.String()); !strings.Contains(out, "although it is down") {
			return fmt.Errorf("explain: %s", out)
		}
		return nil
	})
	if usage, err := via.rest.Usage(t.Context(), api.PinFilter{}); err != nil || usage.Content.Pins != 1 || usage.PinsLeftOut != 1 {
		t.Errorf("usage: %+v, %v", usage, err)
	}
	via.mustCtl(time.Minute, "peers", "rm", victim.id.String())
}
