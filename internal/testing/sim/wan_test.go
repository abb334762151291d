package sim

import (
	"context"
	"fmt"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// timeBlockStream sends 1 MiB to a peer over the link from another, and returns how long that took.
func (c *Cluster) timeBlockStream(from, to *Peer) (time.Duration, error) {
	began := time.Now()
	err := withTimeout(time.Minute, func(ctx context.Context) error {
		stream := rpc.NewClient(from.proc.Load().rpc).OpenBlocks(ctx, to.ID)
		defer stream.Abort()
		for i := range 4 {
			b := blocks.NewBlock(fmt.Appendf(nil, "%*d", 256<<10, i))
			if err := stream.Put([]api.Block{{Cid: api.NewCid(b.Cid()), Data: b.RawData()}}); err != nil {
				return err
			}
		}
		return stream.Flush()
	})
	return time.Since(began), err
}

func TestSimulatedLinksAndFrozenDisks(t *testing.T) {
	for _, o := range []Options{three, embedded(3, 0)} {
		o.ZoneLink = ZoneLink{Delay: 40 * time.Millisecond, Rate: 1 << 20}
		o.ConfigurePeer = func(number int, c *config.Config) { c.Tags = map[string]string{"zone": fmt.Sprint(number / 2)} }
		t.Run(fmt.Sprint("embedded=", o.Embedded), func(t *testing.T) { simulate(t, o, checkLinksAndDisks) })
	}
}

func checkLinksAndDisks(c *Cluster) {
	from, near, far := c.Peers()[0], c.Peers()[1], c.Peers()[2]
	expect := func(what string, to *Peer, least, most time.Duration) {
		if took, err := c.timeBlockStream(from, to); err != nil || took < least || took > most {
			c.t.Errorf("%s: a stream takes %s, want %s to %s: %v", what, took, least, most, err)
		}
	}
	expect("within a zone", near, 0, 10*time.Millisecond)
	expect("between zones", far, 1080*time.Millisecond, 1200*time.Millisecond)
	c.LosePackets(near, 0.2)
	expect("with packet loss", near, 2*time.Second, time.Minute)
	c.Heal()
	near.FreezeDisks()
	if _, err := c.timeBlockStream(from, near); err == nil {
		c.t.Error("a frozen disk has stored blocks")
	}
	c.Pin(from, 1, replicas(1, 1))
	if time.Sleep(5 * time.Second); c.has(near, 1) == nil {
		c.t.Error("a frozen disk has stored a log entry")
	}
	near.ThawDisks()
	c.until("the thawed peer to catch up", func() error { return c.has(near, 1) })
	expect("after the faults", near, 0, 10*time.Millisecond)
}
