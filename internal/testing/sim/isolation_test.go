package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// tight is a size limit that admits the root of a trial's DAG but not all of its leaves.
const tight = blockBytes * 3 / 2

// behaviour is how a namespace pins a CID.
type behaviour struct {
	name        string
	options     api.PinOptions // two replicas, unless it says otherwise
	quota       uint64
	expireIn    time.Duration
	deadOrigins bool
	inDefault   bool
	unfetchable bool // no node has the leaves
}

// subjects returns the behaviours of the namespace that must not be harmed.
func subjects() []behaviour {
	return []behaviour{
		{name: "direct", options: api.PinOptions{Mode: api.ModeDirect}, quota: 100 * blockBytes},
		{name: "one level", options: api.PinOptions{Mode: "recursive-1"}, inDefault: true},
		{name: "recursive"},
		{name: "over max-size", options: api.PinOptions{MaxSize: tight}},
		{name: "over quota", quota: tight},
	}
}

// neighbours returns the behaviours of the namespace that pins the same CID.
func neighbours() []behaviour {
	return []behaviour{
		{name: "recursive"},
		{name: "over quota", quota: tight},
		{name: "over max-size", options: api.PinOptions{MaxSize: 1}},
		{name: "unfetchable", unfetchable: true},
		{name: "direct, low priority", options: api.PinOptions{Mode: api.ModeDirect, Priority: api.PriorityLow}},
		{name: "dead origins, high priority", deadOrigins: true, options: api.PinOptions{Priority: api.PriorityHigh}},
		{name: "four replicas", options: replicas(4, 4)},
		{name: "one expiring replica", options: replicas(1, 1), expireIn: 40 * time.Second},
	}
}

// holding is the claim of one namespace in a trial.
type holding struct {
	behaviour
	namespace string
	dag       []blocks.Block // the root, one inner block, and the leaves
}

func (h holding) root() api.Cid { return api.NewCid(h.dag[0].Cid()) }

// trial has two claims that are equal, except that a neighbour also pins the content of one.
type trial struct {
	shared, alone, neighbour holding
	order                    [2][]holding // the claims that arrive first and second
}

// publishTree gives the origin a DAG of three levels. All such DAGs have the same size.
func (c *Cluster) publishTree(number int, withLeaves bool) []blocks.Block {
	root, inner := merkledag.NodeWithData(nil), merkledag.NodeWithData(nil)
	all := []blocks.Block{root, inner}
	for i := range 4 {
		leaf := block(10_000 + 4*number + i)
		if c.must(inner.AddRawLink("", &ipld.Link{Cid: leaf.Cid()})); withLeaves {
			all = append(all, leaf)
		}
	}
	c.must(root.AddRawLink("", &ipld.Link{Cid: inner.Cid()}))
	c.must(c.Origin.PutBlocks(context.Background(), all))
	return all
}

func (c *Cluster) newHolding(namespace string, b behaviour, dag []blocks.Block) holding {
	if b.inDefault {
		namespace = api.DefaultNamespace
	}
	c.createNamespace(api.Namespace{Name: namespace, Quota: api.Quota{MaxBytes: b.quota}})
	return holding{b, namespace, dag}
}

// newTrials pairs a subject with every neighbour, in both orders of arrival.
func (c *Cluster) newTrials(subject behaviour) (trials []trial) {
	for _, neighbour := range neighbours() {
		for turn := range 2 {
			n, whole := len(trials), !neighbour.unfetchable
			dag := c.publishTree(2*n, whole)
			one := trial{shared: c.newHolding(fmt.Sprint("shared", n), subject, dag),
				alone:     c.newHolding(fmt.Sprint("alone", n), subject, c.publishTree(2*n+1, whole)),
				neighbour: c.newHolding(fmt.Sprint("neighbour", n), neighbour, dag)}
			one.order[turn], one.order[1-turn] = []holding{one.shared, one.alone}, []holding{one.neighbour}
			trials = append(trials, one)
		}
	}
	return trials
}

func (c *Cluster) as(h holding, request func(context.Context, *cluster.Cluster) error) error {
	return c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
		return request(api.WithCaller(ctx, api.Caller{Namespace: h.namespace}), via)
	})
}

// hold pins a claim. It returns false if the content is already known to exceed the claim's limits.
func (c *Cluster) hold(h holding) (accepted bool) {
	options := h.options
	if options.ReplicationFactorMin == 0 {
		options.ReplicationFactorMin, options.ReplicationFactorMax = 2, 2
	}
	if h.expireIn > 0 {
		options.ExpireAt = time.Now().Add(h.expireIn)
	}
	if options.Origins = c.Origin.addresses(); h.deadOrigins {
		options.Origins = nil
		for i := range api.MaxOrigins {
			nobody, err := identity(1000+i, "nobody")
			c.must(err)
			options.Origins = append(options.Origins, multiaddr.StringCast("/memory/2/p2p/"+nobody.ID.String()))
		}
	}
	err := c.as(h, func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Pin(ctx, api.PinRequest{Cid: h.root(), Options: options})
		return err
	})
	if code := api.CodeOf(err); err != nil && (code != api.CodeOverQuota || h.quota != tight) && (code != api.CodeInvalid || options.MaxSize == 0) {
		c.fail("INV-ISOLATED", "the pin of %s (%s) is refused: %v", h.namespace, h.name, err)
	}
	return err == nil
}

func (c *Cluster) release(h holding) {
	err := c.as(h, func(ctx context.Context, via *cluster.Cluster) error {
		_, err := via.Unpin(ctx, api.UnpinRequest{Cid: h.root()})
		return err
	})
	if !errors.Is(err, api.ErrNotFound) {
		c.must(err)
	}
}

// experience is what a namespace can tell about its claim.
type experience struct {
	copies int    // holders that report it as pinned, up to the two that it asks for
	bytes  uint64 // the size that they report
	usage  api.NamespaceUsage
	events string
}

// observe also checks that the holders have the blocks that they report.
func (c *Cluster) observe(h holding) (seen experience) {
	var info api.GlobalPinInfo
	c.must(c.as(h, func(ctx context.Context, via *cluster.Cluster) (err error) {
		info, err = via.StatusIn(ctx, h.namespace, h.root(), false)
		return err
	}))
	needed := h.dag
	if depth := h.options.Mode.MaxDepth(); depth >= 0 {
		needed = needed[:depth+1]
	}
	for _, p := range c.Peers() {
		if short := info.PeerMap[p.ID.String()]; short.Status == api.StatusPinned {
			seen.copies, seen.bytes = min(seen.copies+1, 2), max(seen.bytes, short.Bytes)
			if slices.ContainsFunc(needed, func(b blocks.Block) bool { return !p.Disk.Has(b.Cid()) }) {
				c.fail("INV-PINNED", "%s lacks a block of the pin of %s", p.Name, h.namespace)
			}
		}
	}
	namespace, _ := c.Leader().proc.Load().daemon.Pinset().Namespace(h.namespace)
	seen.usage = namespace.Usage
	events, err := c.Leader().recordedEvents(api.EventFilter{})
	c.must(err)
	for _, e := range events {
		// When an unfetchable pin first counts as failed depends on the jitter of its retries.
		if e.Cid == h.root() && e.Namespace == h.namespace && (e.Type != api.EventPinFailed || len(h.dag) > 2 || seen.copies > 0) {
			seen.events += string(e.Type) + " "
		}
	}
	return seen
}

// compare checks INV-ISOLATED: a claim fares the same with a neighbour as without.
func (c *Cluster) compare(when string, trials []trial) {
	c.t.Helper()
	for _, one := range trials {
		if shared, alone := c.observe(one.shared), c.observe(one.alone); shared != alone {
			c.t.Errorf("INV-ISOLATED: %s, beside %s (%s): %+v; alone: %+v", when, one.neighbour.namespace, one.neighbour.name, shared, alone)
		}
	}
}

// collectAll runs GC on all running peers. Pending pins may defer it.
func (c *Cluster) collectAll() {
	for _, p := range c.members() {
		if err := c.collect(p); api.CodeOf(err) != api.CodeUnavailable {
			c.must(err)
		}
	}
}

// arrive makes the claims of the trials, and returns the trials whose subject was accepted.
func (c *Cluster) arrive(trials []trial) []trial {
	refused := map[string]bool{}
	for turn := range 2 {
		for _, one := range trials {
			for _, h := range one.order[turn] {
				refused[h.namespace] = !c.hold(h)
			}
		}
		time.Sleep(4 * time.Second)
	}
	return slices.DeleteFunc(slices.Clone(trials), func(one trial) bool { return refused[one.shared.namespace] })
}

// A claim's copies, status, events and bill do not depend on another namespace's claim on its CID,
// through GC, a drain, the loss of every holder in turn, and the other claim's removal.
func TestIsolation(t *testing.T) {
	slow.Test(t)
	impatient := func(cfg *pintracker.Config) { cfg.Patience, cfg.RetryMin = 6*time.Second, time.Hour }
	tested := subjects()
	if raced {
		tested = tested[:1]
	}
	for _, subject := range tested {
		t.Run(subject.name, func(t *testing.T) {
			simulate(t, Options{Peers: 5, TuneTracker: impatient}, func(c *Cluster) {
				all := c.newTrials(subject)
				trials := c.arrive(all)
				c.compare("at first", trials)
				c.must(c.Origin.GC(context.Background(), nil))
				time.Sleep(10 * time.Second) // unfetchable pins fail
				c.collectAll()
				leaving := c.Follower()
				c.must(c.requestDrain(api.DrainRequest{Peer: leaving.ID, Begin: true}, nil))
				c.awaitDrained(leaving)
				c.compare("after a drain", trials)
				for _, p := range c.others(leaving) {
					p.Crash(0)
					time.Sleep(18 * time.Second)
					c.compare("without "+p.Name, trials)
					p.Disk.Wipe()
					c.Start(p)
					time.Sleep(4 * time.Second)
				}
				for _, one := range all {
					c.release(one.neighbour)
				}
				c.compare("as the neighbour leaves", trials)
				time.Sleep(10 * time.Second)
				c.compare("after the neighbour left", trials)
				for _, one := range all {
					c.release(one.shared)
					c.release(one.alone)
				}
			})
		})
	}
}

// A pending claim's origin is asked although a later claim names as many origins as a pin may have.
func TestOriginsOfEveryClaim(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		dag := c.publishTree(0, true)
		c.must(c.Origin.GC(context.Background(), nil))
		own := c.newHolding("a", behaviour{}, dag)
		c.hold(own)
		c.hold(c.newHolding("b", behaviour{deadOrigins: true}, dag))
		time.Sleep(10 * time.Second)
		c.publishTree(0, true)
		time.Sleep(10 * time.Second)
		if seen := c.observe(own); seen.copies != 2 {
			t.Errorf("INV-ISOLATED: %+v", seen)
		}
	})
}

// A pin over quota whose blocks are gone everywhere does not delay a drain.
func TestDrainOfAPinOverQuota(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		own := c.newHolding("a", behaviour{quota: tight}, c.publishTree(0, true))
		c.hold(own)
		time.Sleep(time.Minute)
		c.must(c.Origin.GC(context.Background(), nil))
		c.collectAll()
		pin, _, err := c.Leader().proc.Load().daemon.Pinset().Get(own.root().Cid)
		c.must(err)
		start := time.Now()
		c.must(c.requestDrain(api.DrainRequest{Peer: pin.Allocations[0], Begin: true}, nil))
		if c.awaitDrained(c.ByID(pin.Allocations[0])); time.Since(start) > 30*time.Second {
			t.Errorf("the drain took %s", time.Since(start))
		}
		c.release(own)
	})
}

// Content that exceeds a quota is freed when the namespace that paid for it leaves. The claim stays, and
// resumes when the quota is raised.
func TestOverQuotaClaimOutlivesItsNeighbour(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		dag := c.publishTree(0, true)
		own, neighbour := c.newHolding("a", behaviour{quota: tight}, dag), c.newHolding("b", behaviour{}, dag)
		c.hold(own)
		c.hold(neighbour)
		time.Sleep(10 * time.Second)
		c.release(neighbour)
		time.Sleep(30 * time.Second)
		c.collectAll()
		stored := slices.ContainsFunc(c.Peers(), func(p *Peer) bool { return p.Disk.Has(dag[2].Cid()) })
		if seen := c.observe(own); stored || seen.usage != (api.NamespaceUsage{Pins: 1, Pending: 1}) {
			t.Fatalf("INV-ISOLATED: %+v; still stored: %t", seen, stored)
		}
		c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			_, err := via.UpdateNamespace(ctx, "a", api.NamespaceChange{MaxBytes: new(uint64(100 * blockBytes))})
			return err
		}))
		time.Sleep(10 * time.Second)
		if seen := c.observe(own); seen.copies != 2 || seen.usage.Bytes != seen.bytes {
			t.Errorf("with a larger quota: %+v", seen)
		}
	})
}

// A direct claim keeps its replicas although another claim on its CID fits on no peer.
func TestNeighbourThatFitsNowhere(t *testing.T) {
	simulate(t, Options{Peers: 4}, func(c *Cluster) {
		for _, p := range c.Peers() {
			p.Disk.SetCapacity(blockBytes * 5 / 2)
		}
		dag := c.publishTree(0, true)
		own, neighbour := c.newHolding("a", subjects()[0], dag), c.newHolding("b", behaviour{}, dag)
		c.hold(own)
		c.hold(neighbour)
		time.Sleep(3 * time.Minute)
		pin, _, err := c.Leader().proc.Load().daemon.Pinset().Get(own.root().Cid)
		c.must(err)
		c.ByID(pin.Allocations[0]).Crash(0)
		time.Sleep(time.Minute)
		if seen := c.observe(own); seen.copies != 2 {
			t.Errorf("INV-ISOLATED: %+v", seen)
		}
		c.release(neighbour)
	})
}

// The block of a direct claim is checked and repaired although the deeper pin of its CID has failed.
func TestShallowCopyIsRepaired(t *testing.T) {
	simulate(t, Options{Peers: 2}, func(c *Cluster) {
		dag := c.publishTree(0, true)
		own, neighbour := c.newHolding("a", subjects()[0], dag), c.newHolding("b", behaviour{quota: tight}, dag)
		c.hold(neighbour)
		c.hold(own)
		time.Sleep(5 * time.Second)
		c.Follower().Disk.Damage(own.root().Cid)
		time.Sleep(time.Minute)
		if seen := c.observe(own); seen.copies != 2 {
			t.Errorf("INV-ISOLATED: %+v", seen)
		}
		c.release(neighbour)
	})
}

// A tenant's pin that never had a copy does not block a drain, although no other peer can take it.
func TestDrainOfAPinThatFitsNowhere(t *testing.T) {
	slow.Test(t)
	for _, b := range []behaviour{
		{name: "one replica", options: replicas(1, 1)},
		{name: "two replicas"},
		{name: "beside a direct claim", options: replicas(3, 3)},
		{name: "over quota on all peers", options: replicas(4, 4), quota: tight},
	} {
		t.Run(b.name, func(t *testing.T) {
			simulate(t, Options{Peers: 4}, func(c *Cluster) {
				for _, p := range c.Peers() {
					if b.quota == 0 {
						p.Disk.SetCapacity(blockBytes * 5 / 2)
					}
				}
				dag := c.publishTree(0, true)
				large, direct := c.newHolding("a", b, dag), c.newHolding("b", subjects()[0], dag)
				shared := b.options.ReplicationFactorMin == 3 && c.hold(direct)
				c.hold(large)
				time.Sleep(3 * time.Minute)
				pin, _, err := c.Leader().proc.Load().daemon.Pinset().Get(large.root().Cid)
				c.must(err)
				c.must(c.requestDrain(api.DrainRequest{Peer: pin.Allocations[0], Begin: true}, nil))
				c.awaitDrained(c.ByID(pin.Allocations[0]))
				if shared && c.observe(direct).copies != 2 {
					t.Errorf("INV-ISOLATED: %+v", c.observe(direct))
				}
				c.release(large)
			})
		})
	}
}

// The holders report such a claim as pinned at once, and measure it afterwards.
func TestSizeOfShallowClaimOnStoredContent(t *testing.T) {
	simulate(t, Options{Peers: 2}, func(c *Cluster) {
		c.awaitSharding()
		dag := c.publishTree(0, true)
		c.hold(c.newHolding("deep", behaviour{}, dag))
		c.AwaitSettled()
		shallow := c.newHolding("shallow", behaviour{options: api.PinOptions{Mode: api.ModeDirect}}, dag)
		c.hold(shallow)
		c.until("the size of the direct pin", func() error {
			return c.as(shallow, func(ctx context.Context, via *cluster.Cluster) error {
				for pin, err := range via.Sizes(ctx, api.PinFilter{Namespace: shallow.namespace}) {
					if err == nil && pin.Blocks != nil {
						if *pin.Blocks != 1 {
							t.Errorf("the direct pin is listed with %d blocks", *pin.Blocks)
						}
						return nil
					}
				}
				return errors.New("it is unknown")
			})
		})
	})
}
