package sim

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// INV-COPIES: an add that is less safe than its code says so, or fails if its minimum asks for the entire code.
func TestErasureAddReportsMissingShards(t *testing.T) {
	for name, test := range map[string]struct {
		crash, fails bool
		minimum      int
		warning      string
	}{
		"healthy":      {},
		"peer lost":    {crash: true, warning: "survives only 1 of the 2 peer failures"},
		"full minimum": {crash: true, minimum: 3, fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				c.newMovedDAG()
				if time.Sleep(5 * time.Second); test.crash {
					down := c.Follower()
					down.Crash(0)
					defer c.Start(down)
				}
				upload, params := newDataset(c.world.report, "abcdefgh").upload("unixfs")
				params.PinOptions = askFor("2+2")
				params.ReplicationFactorMin = test.minimum
				var root api.AddedOutput
				err := c.Leader().proc.Load().daemon.Adder().Add(context.Background(), upload, params,
					func(out api.AddedOutput) error { root = out; return nil })
				if (err != nil) != test.fails || (root.Warning == "") != (test.warning == "") || !strings.Contains(root.Warning, test.warning) {
					c.t.Errorf("%d copies, warning %q, error %v", root.Copies, root.Warning, err)
				}
			})
		})
	}
}
