package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Work that is not a state of a pin.
const (
	shardsAdding    api.ShardingState = "adding" // it has no pin yet
	shardsRecoding  api.ShardingState = "recoding"
	shardsRepairing api.ShardingState = "repairing"
)

// shardWork is work on the shards of one pin.
type shardWork struct {
	name  string
	peers int
	phase api.ShardingState
	begin func(*shardRun)
}

func shardWorks() []shardWork {
	add := func(form string) func(*shardRun) {
		return func(r *shardRun) { r.adding.Go(func() { r.user.add(form) }) }
	}
	build := func(form string) func(*shardRun) {
		return func(r *shardRun) { r.user.pin(form) }
	}
	convert := func(from, to string) func(*shardRun) {
		return func(r *shardRun) { r.store(from); r.user.convert(to) }
	}
	return []shardWork{
		{"add", 4, shardsAdding, add(ops.ToShards)},
		{"coded add", 5, shardsAdding, add("2+1")},
		{"build", 4, api.ShardsBuilding, build(ops.ToShards)},
		{"coded build", 5, api.ShardsBuilding, build("2+1")},
		{"split", 4, api.ShardsSplitting, convert(ops.ToWhole, ops.ToShards)},
		{"encode", 5, api.ShardsSplitting, convert(ops.ToWhole, "2+1")},
		{"join", 4, api.ShardsJoining, convert(ops.ToShards, ops.ToWhole)},
		{"decode", 5, api.ShardsJoining, convert("2+1", ops.ToWhole)},
		{"recode", 5, shardsRecoding, convert("2+1", "2+2")},
		{"repair", 7, shardsRepairing, func(r *shardRun) {
			r.store("2+2")
			_, shards := movedDAG{Cluster: r.Cluster, root: r.user.data.root}.stored()
			first := slices.IndexFunc(shards, func(shard api.Pin) bool { return shard.Cid == shard.Stripe.Shards[0] })
			r.lose(r.ByID(shards[first].Allocations[0]))
		}},
	}
}

// Each fault comes in the middle of each kind of work, while every peer runs GC (INV-FORM, INV-STRIPE, INV-SWEPT).
func TestFaultsDuringWorkOnShards(t *testing.T) {
	slow.Test(t)
	t.Parallel()
	for _, work := range shardWorks() {
		for name, strike := range map[string]func(r *shardRun, worker *Peer){
			"crash the worker": func(_ *shardRun, worker *Peer) { worker.Crash(50) },
			"crash the leader": func(r *shardRun, _ *Peer) { r.Leader().Crash(50) },
			"lose the worker":  (*shardRun).lose,
			"drain the worker": (*shardRun).drain,
		} {
			t.Run(work.name+"/"+name, func(t *testing.T) {
				o := Options{Peers: work.peers, WriteDelay: time.Second}
				o.LeaseLinger = 100 * time.Millisecond // with the default, the writes would keep GC from running
				o.TuneConsensus = func(cfg *consensus.Config) {
					cfg.HeartbeatTimeout, cfg.CommitTimeout = 2*time.Second, 500*time.Millisecond // heartbeats would be most of the cost
				}
				simulate(t, o, func(c *Cluster) { newShardRun(c, 2).interrupt(work, strike) })
			})
		}
	}
}

// A builder that restarts still finds its conversion unfinished in its own pinset (INV-SWEPT).
func TestRestartedBuilderAddsNoShards(t *testing.T) {
	slow.Test(t)
	for to, code := range map[string]api.Erasure{ops.ToShards: "", ops.ToErasure: "2+1"} {
		t.Run(to, func(t *testing.T) {
			simulate(t, Options{Peers: 4, WriteDelay: 100 * time.Millisecond, Configure: keepDegraded}, func(c *Cluster) {
				d := c.newMovedDAG().store(replicas(1, 2))
				builder := d.firstHolder()
				c.must(d.requestForm(to, code))
				time.Sleep(100 * time.Millisecond)
				builder.Stop()
				c.until("another builder", func() error {
					if root, _ := d.stored(); root.Sharding.Shards == 0 {
						return errors.New("no other holder has built the shards")
					}
					return nil
				})
				for _, p := range c.others(builder) { // its node is ready before it has caught up
					c.net.block(p.ID, builder.ID, true)
				}
				time.AfterFunc(300*time.Millisecond, c.net.heal)
				c.Start(builder)
				if root := d.expectCode(code); d.pinset().ShardCount() != root.Sharding.Shards {
					c.fail("INV-SWEPT", "the pinset has %d shards, and the pin needs %d", d.pinset().ShardCount(), root.Sharding.Shards)
				}
			})
		})
	}
}

// A builder pins each shard with the options that the pin had when it began.
func TestLateShardGetsCurrentOptions(t *testing.T) {
	simulate(t, Options{Peers: 3, WriteDelay: time.Second}, func(c *Cluster) {
		user := &shardClient{world: c.world, data: newDataset(c.report, "abc"), rng: c.newRand(), copies: 2}
		user.pin(ops.ToShards)
		pin := user.stored()
		late := ops.PinShardRequest{Cid: Cid(0), Layout: pin.Sharding.Layout, Options: replicas(1, 1), Holders: []peer.ID{c.Leader().ID}}
		c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			shard, err := ops.PinShard.Call(api.WithCaller(ctx, api.Caller{}), via.Operations(), late)
			if err == nil && shard.ReplicationFactorMin != pin.ReplicationFactorMin {
				c.fail("INV-REPLICAS", "the shard asks for %d copies, and its pin for %d", shard.ReplicationFactorMin, pin.ReplicationFactorMin)
			}
			return err
		}))
		user.unpin()
	})
}

// A holder that restarts just before a shard is pinned may collect its only copy.
func TestBuildSurvivesLostShard(t *testing.T) {
	for _, phase := range []api.ShardingState{api.ShardsBuilding, api.ShardsSplitting} {
		t.Run(string(phase), func(t *testing.T) {
			simulate(t, Options{Peers: 3, WriteDelay: time.Second}, func(c *Cluster) {
				r := newShardRun(c, 1)
				if phase == api.ShardsSplitting {
					r.user.add(ops.ToWhole)
				}
				r.user.pin(ops.ToShards)
				lost := ops.PinShardRequest{Cid: Cid(originContent), Layout: r.user.stored().Sharding.Layout, Holders: []peer.ID{c.Leader().ID}}
				c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
					_, err := ops.PinShard.Call(api.WithCaller(ctx, api.Caller{}), via.Operations(), lost)
					return err
				}))
				for _, p := range c.Peers() {
					p.Crash(0)
				}
				c.Start()
				r.finishWork()
			})
		})
	}
}

// shardRun is a cluster with one dataset.
type shardRun struct {
	*Cluster
	user    *shardClient
	adding  sync.WaitGroup
	leaving []*Peer // the lost or drained peers
}

func newShardRun(c *Cluster, copies int) *shardRun {
	return &shardRun{Cluster: c, user: &shardClient{world: c.world, data: newDataset(c.report, "abcde"), rng: c.newRand(), copies: copies}}
}

// store adds the dataset, and waits for all its copies.
func (r *shardRun) store(form string) {
	if r.user.add(form); !r.user.pinned {
		r.t.Fatal("an add failed without any fault")
	}
	r.AwaitSettled()
}

// interrupt begins the work, strikes while it is in progress, and checks the outcome.
func (r *shardRun) interrupt(work shardWork, strike func(*shardRun, *Peer)) {
	r.awaitSharding()
	work.begin(r)
	stopGC := r.collectRepeatedly(func(p *Peer) {
		r.user.checkPromise()
		r.user.checkForm(p)
	})
	defer stopGC()
	worker := r.awaitWorker(work.phase)
	r.noteEvent(fmt.Sprintf("%s is %s", worker.Name, work.phase))
	strike(r, worker)
	r.user.checkPromise()
	time.Sleep(10 * time.Second)
	r.Start()
	r.adding.Wait()
	r.finishWork()
	stopGC()
	if !r.t.Failed() {
		r.checkKept()
		r.checkSwept()
	}
}

// awaitWorker waits until a phase has lasted for half of a write, and returns a peer that does the work.
func (r *shardRun) awaitWorker(want api.ShardingState) (worker *Peer) {
	since := time.Now()
	r.until("a peer that is "+string(want), func() error {
		var now api.ShardingState
		if now, worker = r.user.work(); now != want {
			since = time.Now()
		}
		if time.Since(since) < r.options.WriteDelay/2 {
			return fmt.Errorf("the work is %q", now)
		}
		return nil
	})
	return worker
}

func (r *shardRun) lose(p *Peer) {
	r.leaving = append(r.leaving, p)
	p.lost.Store(true)
	p.Crash(0)
}

func (r *shardRun) drain(p *Peer) {
	r.leaving = append(r.leaving, p)
	r.until("the drain to begin", func() error { return r.requestDrain(api.DrainRequest{Peer: p.ID, Begin: true}, nil) })
}

// finishWork waits until builds, conversions and moves have ended, and removes the peers that leave.
func (r *shardRun) finishWork() {
	defer r.describeOnFailure()
	if !r.user.pinned {
		r.user.unpin() // a failed add may have left a pin without its blocks
	}
	for _, p := range r.leaving {
		if !p.lost.Load() {
			r.awaitDrained(p)
		}
		r.remove(p)
		p.lost.Store(true)
	}
	r.poll("builds and conversions to end", func(pinset *state.Pinset) error {
		_, err := settledShards(pinset)
		return err
	})
	r.AwaitSettled()
}

// poll waits until a member's pinset passes a check.
func (r *shardRun) poll(what string, check func(*state.Pinset) error) {
	r.until(what, func() error {
		time.Sleep(time.Second)
		return r.withPinset(r.members()[0], check)
	})
}

func (r *shardRun) describeOnFailure() {
	if pin := r.user.stored(); r.t.Failed() && pin.Revision != 0 {
		r.describe(pin)
	}
}

// describe logs the status of a pin and its shards.
func (r *shardRun) describe(pin api.Pin) {
	_ = r.use(r.members()[0], requestTimeout, func(ctx context.Context, proc *process) error {
		r.t.Logf("%s, %d to %d copies: %+v, target %+v", pin.Cid, pin.ReplicationFactorMin, pin.ReplicationFactorMax, pin.Sharding, pin.Sharding.Target())
		pins := []api.Pin{pin}
		if s := pin.Sharding; s != nil {
			for _, layout := range slices.Compact([]string{s.Layout, s.Target().Layout}) {
				for shard := range proc.daemon.Pinset().Shards(layout) {
					pins = append(pins, shard)
				}
			}
		}
		for i, info := range proc.daemon.Cluster().StatusOf(ctx, pins, api.StatusQuery{}) {
			for _, id := range info.Allocations {
				r.t.Logf("%.6s %.14s %s %s %s", pins[i].ShardOf, info.Cid, r.ByID(id).Name, info.PeerMap[id.String()].Status, info.PeerMap[id.String()].Error)
			}
		}
		return nil
	})
}

// checkKept checks that an acknowledged pin has its form and, after GC, its replicas.
func (r *shardRun) checkKept() {
	if !r.user.pinned {
		return
	}
	for _, p := range r.members() {
		r.until("a GC", func() error { return r.collect(p) })
	}
	pin := r.user.stored()
	if pin.Revision == 0 {
		r.fail("INV-ACK", "%s is not pinned", r.user.data.root)
	}
	form, want := ops.ToWhole, pin.ReplicationFactorMin
	if s := pin.Sharding; s != nil {
		form, want = cmp.Or(string(s.Erasure), ops.ToShards), max(want, s.Erasure.Copies())
	}
	if form != r.user.form {
		r.fail("INV-FORM", "%s should have the form %s, and has the shards %+v", pin.Cid, r.user.form, pin.Sharding)
	}
	if err := r.user.data.checkCopies(r.members(), want); err != nil {
		r.fail("INV-FORM", "in the end, %v", err)
	}
}

// checkSwept unpins everything. No lease, shard or block may remain.
func (r *shardRun) checkSwept() {
	r.user.unpin()
	r.poll("the sweep", func(pinset *state.Pinset) error {
		for lease, err := range pinset.Records(state.ShardLeaseKind, "") {
			return errors.Join(err, violated("INV-SWEPT", "layout %s has a lease", lease.Name))
		}
		for layout, err := range pinset.ShardLayouts() {
			return errors.Join(err, violated("INV-SWEPT", "layout %s has shards", layout))
		}
		return nil
	})
	r.AwaitSettled()
	r.until("empty disks", func() error { // a cancelled fetch keeps its blocks until the tracker's unpin, which may be postponed
		for _, p := range r.members() {
			r.until("a GC", func() error { return r.collect(p) })
		}
		return r.use(r.Leader(), requestTimeout, func(ctx context.Context, proc *process) error {
			stat, err := proc.daemon.Cluster().RepoStat(ctx)
			if stat.RepoSize > 0 {
				return violated("INV-SWEPT", "%d blocks of %d bytes remain", stat.NumObjects, stat.RepoSize)
			}
			return err
		})
	})
}
