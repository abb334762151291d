package sim

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"mime/multipart"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func inDistantZones(peers int) Options {
	o := twoCopiesOn(peers)
	o.Pings, o.ZoneLink = true, ZoneLink{Delay: 40 * time.Millisecond}
	o.ConfigurePeer = func(number int, c *config.Config) {
		c.Tags = map[string]string{"zone": fmt.Sprint(number % 3)}
	}
	return o
}

// timeAdd adds size random bytes, and returns how long that took. It may run concurrently.
func (c *Cluster) timeAdd(via *Peer, seed, size int, options api.PinOptions) (time.Duration, error) {
	var body bytes.Buffer
	form, data := multipart.NewWriter(&body), make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(data)
	part, _ := form.CreateFormFile("file", "file") // a buffer never fails
	_, _ = part.Write(data)
	_ = form.Close()
	params := api.AddParams{PinOptions: options, Format: "unixfs", Chunker: "size-16384", RawLeaves: true, CidVersion: 1, HashFun: "sha2-256"}
	began := time.Now()
	err := c.use(via, 5*time.Minute, func(ctx context.Context, proc *process) error {
		return proc.daemon.Adder().Add(ctx, multipart.NewReader(&body, form.Boundary()), params, func(api.AddedOutput) error { return nil })
	})
	return time.Since(began), err
}

func TestAddsAroundASilentCut(t *testing.T) {
	slow.Test(t)
	for name, form := range map[string]struct {
		options api.PinOptions
		limit   time.Duration
	}{
		"whole":   {api.PinOptions{}, 7 * time.Second},
		"sharded": {inSmallShards(api.PinOptions{}), 8 * time.Second},
		"coded":   {inSmallShards(api.PinOptions{Erasure: "2+1"}), 10 * time.Second},
	} {
		for _, withLeader := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", with the leader ", withLeader), func(t *testing.T) {
				simulate(t, inDistantZones(9), func(c *Cluster) { c.addAroundCut(form.options, withLeader, form.limit) })
			})
		}
	}
}

// addAroundCut starts adds from a second before a zone is cut off until after the election.
func (c *Cluster) addAroundCut(options api.PinOptions, withLeader bool, limit time.Duration) {
	c.awaitVoters(5)
	time.Sleep(30 * time.Second) // the voters spread over the zones
	zone := c.Leader().Zone()
	if !withLeader {
		zone = c.Peers()[(c.Leader().number+1)%3].Zone()
	}
	others := slices.DeleteFunc(slices.Clone(c.Peers()), func(p *Peer) bool { return p.Zone() == zone })
	var adds sync.WaitGroup
	times := make([]time.Duration, 24)
	for i := range times {
		offset := time.Duration(i-5) * 200 * time.Millisecond
		limit := limit
		if options.Shard && offset < 0 { // a shard that is already pinned in the zone needs repair (INV-COPIES)
			limit = 20 * time.Second
		}
		if offset == 0 {
			c.CutZone(zone, true)
		}
		adds.Go(func() {
			took, err := c.timeAdd(others[i%len(others)], i, 100<<10, options)
			times[i] = took.Round(100 * time.Millisecond)
			// A stripe with one parity shard cannot lose a destination once it has begun.
			lostShard := err != nil && offset < 0 && strings.Contains(err.Error(), "could store their shard of a stripe")
			if took > limit || err != nil && !lostShard {
				c.t.Errorf("the add at %s took %s, want at most %s: %v", offset, took, limit, err)
			}
		})
		time.Sleep(200 * time.Millisecond)
	}
	adds.Wait()
	c.t.Log("the adds took", times)
	c.Heal()
}

func TestStatusCallsEndWithTheFailedPing(t *testing.T) {
	simulate(t, inDistantZones(3), func(c *Cluster) {
		c.awaitVoters(3)
		via, cut := c.Leader(), c.Follower()
		pin := c.Pin(via, 1, replicas(3, 3)).Pin
		c.CutZone(cut.Zone(), true)
		c.must(c.Use(via, 4*time.Second, func(ctx context.Context, via *cluster.Cluster) error {
			batch := make(chan []api.GlobalPinInfo, 1)
			go func() { batch <- via.StatusOf(ctx, []api.Pin{pin}, api.StatusQuery{}) }()
			single, err := via.Status(ctx, pin.Cid, false)
			for _, info := range append(<-batch, single) {
				if got := info.PeerMap[cut.ID.String()].Error; !strings.Contains(got, "does not answer pings") {
					t.Errorf("the holder has the error %q", got)
				}
			}
			return err
		}))
		c.Heal()
	})
}

// A peer that has yet to report to a new leader loses no pin that needs it.
func TestLatePeerIsChosenIfNoneIsAsGood(t *testing.T) {
	simulate(t, inDistantZones(4), func(c *Cluster) {
		c.awaitVoters(3)
		late, via := c.Peers()[1], c.Peers()[0] // late is alone in its zone
		c.MakeLeader(late)
		c.CutZone(late.Zone(), true)
		c.until("a new leader", func() error { return c.tryBarrier(via, time.Second) })
		number := 0
		expect := func(options api.PinOptions, want bool) {
			t.Helper()
			if number++; c.Pin(via, number, options).Pin.AllocatedTo(late.ID) != want {
				t.Errorf("pin %d: want the late peer to be a holder: %t", number, want)
			}
		}
		time.Sleep(500 * time.Millisecond)
		expect(replicas(3, 3), true)
		for range 4 {
			expect(replicas(2, 2), false)
		}
		time.Sleep(3 * time.Second)
		expect(replicas(3, 3), false)
		expect(replicas(2, 4), true)
		expect(api.PinOptions{UserAllocations: []peer.ID{late.ID}}, true)
		expect(api.PinOptions{Avoid: []string{"zone=0"}}, true)
		c.Heal()
	})
}
