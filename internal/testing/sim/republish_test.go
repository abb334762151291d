package sim

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/fake"
)

// site is republished content: all its versions share leaves that only the cluster has.
type site struct {
	*Cluster
	leaves   []cid.Cid
	versions int
	current  api.Cid
}

// publishSite pins the first version on one peer, and then slows all fetches down.
func (c *Cluster) publishSite(on *Peer, perBlock time.Duration) *site {
	const leaves = 12
	s := &site{Cluster: c, current: c.publishLarge(leaves)}
	for i := range leaves {
		s.leaves = append(s.leaves, block(1000+i).Cid())
	}
	c.pinLarge(s.current, only(on))
	c.AwaitSettled()
	c.must(c.Origin.GC(context.Background(), nil))
	slow := func(op fake.Op) error {
		if op.Name == "write" {
			time.Sleep(perBlock)
		}
		return nil
	}
	for _, p := range c.Peers() {
		p.fault.Store(&slow)
	}
	return s
}

func only(holder *Peer) api.PinOptions {
	options := replicas(1, 1)
	options.UserAllocations = []peer.ID{holder.ID}
	return options
}

// retry repeats a request, through any peer, until it succeeds.
func (s *site) retry(what string, request func(context.Context, *cluster.Cluster) error) {
	s.t.Helper()
	s.until(what, func() error { return s.Use(s.Leader(), requestTimeout, request) })
}

// pinNext pins a new root that links to some CIDs. The origin has only that root.
func (s *site) pinNext(options api.PinOptions, links ...cid.Cid) {
	s.versions++
	root := merkledag.NodeWithData(fmt.Append(nil, s.versions))
	for _, link := range links {
		s.must(root.AddRawLink("", &ipld.Link{Cid: link}))
	}
	s.must(s.Origin.PutBlocks(context.Background(), []blocks.Block{root}))
	s.current, options.Origins = api.NewCid(root.Cid()), s.Origin.addresses()
	s.retry("a pin", func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Pin(ctx, api.PinRequest{Cid: s.current, Options: options})
		return err
	})
}

func (s *site) unpin(id api.Cid) {
	s.retry("an unpin", func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Unpin(ctx, api.UnpinRequest{Cid: id, RequestID: "unpin " + id.String()})
		return err
	})
}

func (s *site) expire(id api.Cid) {
	s.retry("an expiry", func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Pin(ctx, api.PinRequest{Cid: id, Options: api.PinOptions{ExpireAt: time.Now().Add(3 * time.Second)}})
		return err
	})
}

func (s *site) collect(p *Peer) error {
	return s.Use(p, 2*time.Minute, func(ctx context.Context, via *cluster.Cluster) error {
		return via.CollectGarbage(ctx, func(api.RepoGCKey) {})
	})
}

// stored returns how many of the leaves are on some peer.
func (s *site) stored() (n int) {
	for _, leaf := range s.leaves {
		for _, p := range s.Peers() {
			if p.Disk.Has(leaf) {
				n++
				break
			}
		}
	}
	return n
}

func (s *site) expectComplete() {
	s.t.Helper()
	if n := s.stored(); n < len(s.leaves) {
		s.t.Fatalf("INV-LINKED (seed %d): version %d needs %d leaves, and the cluster has %d", s.options.Seed, s.versions, len(s.leaves), n)
	}
}

// expectFreed unpins the last version. With nothing pending, one GC then removes every leaf.
func (s *site) expectFreed() {
	s.t.Helper()
	s.Settle()
	s.expectComplete()
	s.unpin(s.current)
	began := time.Now()
	for _, p := range s.Peers() {
		s.must(s.collect(p))
	}
	if n, took := s.stored(), time.Since(began); n > 0 || took > 3*time.Second {
		s.t.Errorf("%d leaves remain after a GC that took %s", n, took)
	}
}

// Each version is replaced before it is complete, while every peer runs GC and one of the holders fails.
func TestRepublishBeforeComplete(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		source := c.Peers()[0]
		s := c.publishSite(source, 4*time.Second)
		stop := c.collectRepeatedly(func(*Peer) {})
		defer stop()
		for i, step := range []struct {
			nested, update bool // the new root links to the old one; it is a pin update
			remove         func(api.Cid)
			fault          func(holder *Peer)
		}{
			{remove: s.unpin, fault: func(holder *Peer) { holder.Crash(50) }},
			{nested: true, remove: s.expire, fault: func(*Peer) { source.Crash(50) }},
			{update: true, remove: s.unpin, fault: func(holder *Peer) { c.Isolate(holder, true) }},
			{nested: true, remove: s.unpin, fault: func(*Peer) {}},
		} {
			holder := c.Peers()[1+i%3]
			old, links, options := s.current, s.leaves, only(holder)
			if step.nested {
				links = []cid.Cid{old.Cid}
			}
			if step.update {
				options.PinUpdate = old
			}
			s.pinNext(options, links...)
			step.remove(old)
			step.fault(holder)
			time.Sleep(15 * time.Second)
			c.Isolate(holder, false) // Heal would end the slow fetches, too
			c.Start()
			c.WaitAllUp()
			s.expectComplete()
		}
		time.Sleep(time.Minute)
		stop()
		s.expectFreed()
	})
}

// collectRepeatedly runs GC on every peer every few seconds, and calls after each time, until stop is called.
func (c *Cluster) collectRepeatedly(after func(*Peer)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	for _, p := range c.Peers() {
		rng := c.newRand()
		running.Go(func() {
			for backoff.Sleep(ctx, time.Duration(rng.Int64N(int64(8*time.Second)))) {
				_ = c.collect(p) // it may be deferred, or the peer down
				after(p)
			}
		})
	}
	return func() { cancel(); running.Wait() }
}

// TestGCAfterAnOutageOfTheOnlySource: the new pin fails while the peer with the old content is
// down. That peer must not take this for a stall when it returns.
func TestGCAfterAnOutageOfTheOnlySource(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		source := c.Follower()
		s := c.publishSite(source, 4*time.Second)
		old := s.current
		source.Crash(0)
		s.pinNext(only(c.others(source)[0]), old.Cid)
		s.unpin(old)
		time.Sleep(5 * time.Minute)
		c.Start()
		if err := s.collect(source); err == nil || !strings.Contains(err.Error(), s.current.String()) {
			t.Errorf("the GC does not name the pending pin: %v", err)
		}
		s.expectFreed()
	})
}

// TestUnobtainablePinDoesNotBlockGC: GC waits for the first attempt at such a pin, and no longer.
func TestUnobtainablePinDoesNotBlockGC(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		source := c.Peers()[0]
		s := c.publishSite(source, 0)
		old := s.current
		s.pinNext(replicas(2, 2), block(5000).Cid())
		s.unpin(old)
		time.Sleep(time.Minute)
		s.until("a GC", func() error { return s.collect(source) })
		if n := s.stored(); n > 0 {
			t.Errorf("%d leaves remain", n)
		}
		s.unpin(s.current)
	})
}
