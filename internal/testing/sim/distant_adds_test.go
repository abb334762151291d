package sim

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"mime/multipart"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

const zoneRoundTrip = 80 * time.Millisecond

// threeZones returns embedded peers that take turns in three zones.
func threeZones(peers, rate int) Options {
	return Options{Peers: peers, Embedded: true, Pings: true, ZoneLink: ZoneLink{Delay: zoneRoundTrip / 2, Rate: rate},
		ConfigurePeer: func(number int, c *config.Config) { c.Tags = map[string]string{"zone": fmt.Sprint(number % 3)} }}
}

func (c *Cluster) roundTripsOfAdd(via *Peer, seed int) int {
	took, err := c.timeAdd(via, seed, 4<<10, replicas(2, 2))
	c.must(err)
	return int(took.Round(zoneRoundTrip)/zoneRoundTrip) + 1 // the simulation closes a stream without delay
}

func TestRoundTripsOfASmallAdd(t *testing.T) {
	simulate(t, threeZones(3, 0), func(c *Cluster) {
		c.awaitVoters(3)
		time.Sleep(30 * time.Second)
		for seed := range 5 {
			if follower, leader := c.roundTripsOfAdd(c.Follower(), 2*seed), c.roundTripsOfAdd(c.Leader(), 2*seed+1); follower > 3 || leader > 2 {
				t.Errorf("%d round trips through a follower and %d through the leader, want 3 and 2", follower, leader)
			}
		}
	})
}

// The leader's settings apply, so a follower with others leaves the placement to it.
func TestSmallAddWithOtherSettingsAsksTheLeader(t *testing.T) {
	o := threeZones(3, 0)
	tag := o.ConfigurePeer
	o.ConfigurePeer = func(number int, c *config.Config) {
		tag(number, c)
		c.SpreadBy = []string{"zone", fmt.Sprint("row", number)}
	}
	simulate(t, o, func(c *Cluster) {
		c.awaitVoters(3)
		time.Sleep(time.Minute)
		if n := c.roundTripsOfAdd(c.Follower(), 1); n != 4 {
			t.Errorf("%d round trips, want 4", n)
		}
	})
}

// INV-COPIES: the pin is made while the far destination is writing, so its failure must delay the response.
func TestSmallAddReplacesALostFarDestination(t *testing.T) {
	for _, after := range []time.Duration{0, zoneRoundTrip / 4, 3 * zoneRoundTrip / 2} {
		t.Run(after.String(), func(t *testing.T) {
			simulate(t, threeZones(3, 0), func(c *Cluster) { c.loseFarDestination(after) })
		})
	}
}

func (c *Cluster) loseFarDestination(after time.Duration) {
	c.awaitVoters(3)
	time.Sleep(30 * time.Second)
	via, spare := c.Follower(), c.Leader()
	lost := slices.DeleteFunc(slices.Clone(c.Peers()), func(p *Peer) bool { return p == via || p == spare })[0]
	defer time.AfterFunc(after, func() { lost.Crash(0) }).Stop()
	out, err := c.addNoise(via, 4<<10, via, lost)
	c.must(err)
	if out.Copies != 2 || !via.HasIntact(out.Cid.Cid) || !spare.HasIntact(out.Cid.Cid) {
		c.t.Errorf("%d copies on %v", out.Copies, out.Allocations)
	}
}

// addNoise adds a file with a copy on each of the holders.
func (c *Cluster) addNoise(via *Peer, size int64, holders ...*Peer) (added api.AddedOutput, _ error) {
	params := api.NewAddParams()
	params.PinOptions = replicas(len(holders), len(holders))
	for _, p := range holders {
		params.UserAllocations = append(params.UserAllocations, p.ID)
	}
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, _ := form.CreateFormFile("file", "file") // a buffer never fails
	_, _ = io.Copy(part, seeded(1, size))
	_ = form.Close()
	err := c.use(via, 5*time.Minute, func(ctx context.Context, proc *process) error {
		return proc.daemon.Adder().Add(ctx, multipart.NewReader(&body, form.Boundary()), params, func(out api.AddedOutput) error { added = out; return nil })
	})
	return added, err
}

func TestAddCrossesOnceForEachZone(t *testing.T) {
	const size, rate = 16 << 20, 1 << 20 // the time of an add is a measure of the bytes on the link
	for name, test := range map[string]struct {
		fault     func(c *Cluster, first, second *Peer)
		crossings float64
	}{
		"no fault": {func(*Cluster, *Peer, *Peer) {}, 1.1},
		"holders cut from each other": {func(c *Cluster, first, second *Peer) {
			c.Cut(first, second, true)
			c.Cut(second, first, true)
		}, 3},
		"first holder lost":   {func(_ *Cluster, first, _ *Peer) { time.AfterFunc(4*time.Second, func() { first.Crash(0) }) }, 3},
		"first holder frozen": {func(_ *Cluster, first, _ *Peer) { time.AfterFunc(4*time.Second, first.FreezeDisks) }, 6},
	} {
		t.Run(name, func(t *testing.T) {
			slow.Test(t)
			simulate(t, threeZones(6, rate), func(c *Cluster) {
				c.WaitAllUp()
				time.Sleep(30 * time.Second)
				via, far := c.Leader(), c.Peers()[(c.Leader().number+1)%3].Zone()
				first, second := c.InZone(far)[0], c.InZone(far)[1]
				test.fault(c, first, second)
				began := time.Now()
				out, err := c.addNoise(via, size, first, second)
				c.must(err)
				crossings := time.Since(began).Seconds() * rate / size
				if t.Logf("the time of %.2f crossings", crossings); crossings > test.crossings {
					t.Errorf("want at most %.1f", test.crossings)
				}
				if stored, err := second.StoredBlocks(); err != nil || out.Copies != 2 || len(stored) <= size>>18 {
					t.Errorf("%d copies, and the second holder has %d blocks: %v", out.Copies, len(stored), err)
				}
			})
		})
	}
}
