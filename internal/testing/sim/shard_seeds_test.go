package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Work that is not a state of a pin.
const (
	shardsAdding    api.ShardingState = "adding" // it has no pin yet
	shardsRecoding  api.ShardingState = "recoding"
	shardsRepairing api.ShardingState = "repairing"
)

// shardPhases is the work that faults must interrupt.
var shardPhases = []api.ShardingState{shardsAdding, api.ShardsBuilding, api.ShardsSplitting, api.ShardsJoining}

// TestShardSeeds adds, pins, converts and unpins sharded content under random faults and GC. It checks INV-FORM and
// INV-SWEPT.
func TestShardSeeds(t *testing.T) {
	shardSeeds(t, 4, shardPhases, func(r *shardRun) {
		switch r.seed % 3 {
		case 0:
			r.run(1, fault{"crash a worker", r.crashWorker})
		case 1:
			r.run(2, fault{"lose a worker", r.loseWorker})
		case 2:
			r.run(1+int(r.seed%2), fault{"drain a worker", r.drainWorker})
		}
	})
}

// shardSeeds runs SIM_RUNS seeds from SIM_SEED, and checks that faults have interrupted each of the phases.
func shardSeeds(t *testing.T, peers int, phases []api.ShardingState, scenario func(*shardRun)) {
	first, runs := envNumber(t, "SIM_SEED", 1), envNumber(t, "SIM_RUNS", 3)
	hits := map[api.ShardingState]*atomic.Uint64{}
	for _, phase := range phases {
		hits[phase] = new(atomic.Uint64)
	}
	var collected atomic.Uint64
	t.Cleanup(func() {
		if t.Logf("GC removed %d blocks during adds, builds and conversions", collected.Load()); collected.Load() < runs/10 {
			t.Error("GC removed too few blocks")
		}
		for _, phase := range phases {
			if t.Logf("%d faults while %s", hits[phase].Load(), phase); hits[phase].Load() < runs/10 {
				t.Errorf("too few faults while %s", phase)
			}
		}
	})
	for seed := first; seed < first+runs; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			o := Options{Peers: peers, Seed: seed, WriteDelay: time.Duration(1+seed%5) * 300 * time.Millisecond}
			o.LeaseLinger = 100 * time.Millisecond // with the default, the constant writes would keep GC from running
			o.TuneConsensus = func(cfg *consensus.Config) {
				cfg.HeartbeatTimeout, cfg.CommitTimeout = 2*time.Second, 500*time.Millisecond // heartbeats would be most of the cost
				if seed%4 == 0 {
					smallSnapshots(cfg)
					cfg.SnapshotThreshold = uint64(peers * peers) // each peer verifies each snapshot
				}
			}
			simulate(t, o, func(c *Cluster) {
				scenario(&shardRun{Cluster: c, nemesis: &nemesis{world: c.world, rng: c.newRand()}, hits: hits, collected: &collected})
			})
		})
	}
}

// A builder that another has overtaken may still pin a shard, with the options that the pin had when it began.
func TestLateShardGetsCurrentOptions(t *testing.T) {
	simulate(t, three, func(c *Cluster) {
		user := &shardClient{world: c.world, data: newDataset(c.report, "abc"), rng: c.newRand(), minimum: 2}
		user.add(api.DefaultNamespace, user.options(true))
		pin := user.stored()
		late := ops.PinShardRequest{Cid: Cid(0), Layout: pin.Sharding.Layout, Options: replicas(1, 1), Holders: []peer.ID{c.Leader().ID}}
		c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
			shard, err := ops.PinShard.Call(api.WithCaller(ctx, api.Caller{}), via.Operations(), late)
			if err == nil && shard.ReplicationFactorMin != pin.ReplicationFactorMin {
				c.fail("INV-REPLICAS", "the shard asks for %d copies, and its pin for %d", shard.ReplicationFactorMin, pin.ReplicationFactorMin)
			}
			return err
		}))
		user.unpinAll()
	})
}

// A holder that restarts just before a shard is pinned may collect its only copy.
func TestBuildSurvivesLostShard(t *testing.T) {
	for _, phase := range []api.ShardingState{api.ShardsBuilding, api.ShardsSplitting} {
		t.Run(string(phase), func(t *testing.T) {
			simulate(t, Options{Peers: 3, WriteDelay: time.Second}, func(c *Cluster) {
				user := &shardClient{world: c.world, data: newDataset(c.report, "abcde"), rng: c.newRand(), minimum: 1}
				if phase == api.ShardsSplitting {
					user.add(api.DefaultNamespace, user.options(false))
				}
				user.publish()
				user.pin(api.DefaultNamespace, user.options(true))
				lost := ops.PinShardRequest{Cid: Cid(originContent), Layout: user.stored().Sharding.Layout, Holders: []peer.ID{c.Leader().ID}}
				c.must(c.Use(c.Leader(), requestTimeout, func(ctx context.Context, via *cluster.Cluster) error {
					_, err := ops.PinShard.Call(api.WithCaller(ctx, api.Caller{}), via.Operations(), lost)
					return err
				}))
				for _, p := range c.Peers() {
					p.Crash(0)
				}
				c.Start()
				(&shardRun{Cluster: c, users: []*shardClient{user}}).finishWork()
			})
		})
	}
}

// shardRun is one seed of shardSeeds.
type shardRun struct {
	*Cluster
	nemesis   *nemesis
	users     []*shardClient
	hits      map[api.ShardingState]*atomic.Uint64 // faults during each phase
	collected *atomic.Uint64                       // blocks that GC removed during any of them
	worker    *Peer                                // a peer that adds, builds or fetches a whole copy
	leaving   []*Peer                              // the lost or drained peers
	codes     []api.Erasure                        // see shardClient
}

// run has clients ask for at least minimum copies. One of the faults is special.
func (r *shardRun) run(minimum int, special fault) {
	r.addUsers(minimum)
	first := r.users[r.nemesis.rng.IntN(len(r.users))]
	r.mustAdd(first, first.options(true))
	r.exercise((*shardClient).step, special)
}

func (r *shardRun) addUsers(minimum int) {
	r.createNamespace(api.Namespace{Name: shardNamespaces[1]})
	for _, files := range [][]string{{"abcde"}, {"fgf", "hif", "fgf"}, {"jklmj"}} {
		r.users = append(r.users, &shardClient{world: r.world, data: newDataset(r.report, files...), rng: r.newRand(), minimum: minimum, codes: r.codes})
	}
}

func (r *shardRun) mustAdd(user *shardClient, options api.PinOptions) {
	if user.add(api.DefaultNamespace, options); len(user.claims) == 0 {
		r.t.Fatal("a sharded add failed without any fault")
	}
}

// exercise repeats step for each client under faults and GC, and then checks the outcome.
func (r *shardRun) exercise(step func(*shardClient), special fault) {
	stopGC := r.repeat(len(r.Peers()), 10*time.Second, r.collectAndCheck)
	defer stopGC()
	stopUsers := r.repeat(len(r.users), 6*time.Second, func(i int) { step(r.users[i]) })
	defer stopUsers()
	r.injectFaults(special)
	r.Heal()
	r.Start()
	stopUsers()
	r.finishWork()
	stopGC()
	if !r.t.Failed() {
		r.checkKept()
		r.checkSwept()
	}
}

// repeat runs n loops that call do with their number after random pauses.
func (r *shardRun) repeat(n int, maxPause time.Duration, do func(int)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	for i := range n {
		rng := r.newRand()
		loops.Go(func() {
			for backoff.Sleep(ctx, time.Duration(rng.Int64N(int64(maxPause)))) {
				do(i)
			}
		})
	}
	return func() { cancel(); loops.Wait() }
}

func (r *shardRun) collectAndCheck(peer int) {
	var removed atomic.Uint64
	_ = r.Use(r.Peers()[peer], time.Minute, func(ctx context.Context, via *cluster.Cluster) error { // it may be deferred, or the peer down
		return via.CollectGarbage(ctx, func(api.RepoGCKey) { removed.Add(1) })
	})
	if removed.Load() == 0 {
		return
	}
	if slices.ContainsFunc(r.users, func(user *shardClient) bool { _, worker := user.work(); return worker != nil }) {
		r.collected.Add(removed.Load())
	}
	r.checkPromises()
}

// checkPromises is called after all that can remove a block: a GC or a crash.
func (r *shardRun) checkPromises() {
	for _, user := range r.users {
		user.checkPromise()
	}
}

func (r *shardRun) injectFaults(special fault) {
	const steps = 6
	// These two could take more copies or peers than the pins can spare.
	general := slices.DeleteFunc(slices.Clone(faults), func(f fault) bool { return f.name == "corrupt blocks" || f.name == "drain a peer" })
	aimed := []fault{
		{"crash a worker", r.crashWorker},
		{"isolate a worker", func(n *nemesis) func() { return n.isolate(r.worker) }},
		{"crash the leader", func(n *nemesis) func() { return n.crash(n.leaderOrAny()) }},
	}
	n, rng := r.nemesis, r.nemesis.rng
	specialStep, interrupted := rng.IntN(steps), false
	for step := range steps {
		from := [][]fault{general, aimed}[rng.IntN(2)]
		if step == specialStep {
			from = []fault{special}
		}
		time.Sleep(time.Duration(rng.Int64N(int64(8 * time.Second))))
		interrupted = r.awaitWork() || interrupted
		n.inject(from[rng.IntN(len(from))])
		r.checkPromises()
		if time.Sleep(time.Duration(rng.Int64N(int64(12 * time.Second)))); rng.IntN(12) == 0 {
			time.Sleep(90 * time.Second) // long enough for repair
		}
		if rng.IntN(4) > 0 {
			n.undoAll()
		}
	}
	if n.undoAll(); !interrupted {
		r.t.Error("no fault came during a build or a conversion")
	}
}

// awaitWork waits a while for work on shards. It counts the work as hit, and sets worker.
func (r *shardRun) awaitWork() (found bool) {
	r.worker = r.nemesis.randomPeer()
	for range 20 {
		for _, i := range r.nemesis.rng.Perm(len(r.users)) {
			if phase, worker := r.users[i].work(); worker != nil && worker.up() {
				r.worker = worker
				r.hits[phase].Add(1)
				r.noteEvent(fmt.Sprintf("%s is %s %.14s", worker.Name, phase, r.users[i].data.root))
				return true
			}
		}
		time.Sleep(time.Second)
	}
	return false
}

func (r *shardRun) crashWorker(n *nemesis) func() { return n.crash(r.worker) }

func (r *shardRun) loseWorker(n *nemesis) func() {
	if !r.worker.lost.Swap(true) {
		r.leaving = append(r.leaving, r.worker)
	}
	return n.crash(r.worker)
}

func (r *shardRun) drainWorker(*nemesis) func() {
	r.leaving = []*Peer{r.worker}
	_ = r.drain() // finishWork asks again
	return func() {}
}

func (r *shardRun) drain() error {
	return r.requestDrain(api.DrainRequest{Peer: r.leaving[0].ID, Begin: true}, nil)
}

// finishWork waits until builds, conversions and moves have ended, and removes the peers that leave.
func (r *shardRun) finishWork() {
	defer r.describeOnFailure()
	for _, user := range r.users {
		if len(user.claims) == 0 {
			user.unpinAll() // a failed add may have left a pin without its blocks
		}
	}
	if len(r.leaving) > 1 {
		r.Join() // the others are too few for the widest code
	}
	for _, p := range r.leaving {
		if !p.lost.Load() {
			r.until("the drain to begin", r.drain)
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
	if !r.t.Failed() {
		return
	}
	for _, user := range r.users {
		if pin := user.stored(); pin.Revision != 0 {
			r.describe(pin)
		}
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

// checkKept checks that each pin has its form and, after GC, its replicas.
func (r *shardRun) checkKept() {
	for _, p := range r.members() {
		r.until("a GC", func() error { return r.collect(p) })
	}
	for _, user := range r.users {
		if len(user.claims) == 0 {
			continue
		}
		pin := user.stored()
		if pin.Revision == 0 {
			r.fail("INV-ACK", "%s is not pinned", user.data.root)
		}
		code, want := api.Erasure(""), pin.ReplicationFactorMin
		if pin.Sharding != nil {
			code, want = pin.Sharding.Erasure, max(want, pin.Sharding.Erasure.Copies())
		}
		if user.form != "" && (pin.RootOnly() == (user.form == ops.ToWhole) || code != user.erasure) {
			r.fail("INV-FORM", "%s was converted to %s %s, and has the shards %+v", pin.Cid, user.form, user.erasure, pin.Sharding)
		}
		if err := user.data.checkCopies(r.members(), want); err != nil {
			r.fail("INV-FORM", "in the end, %v", err)
		}
	}
}

// checkSwept unpins everything. No lease, shard or block may remain.
func (r *shardRun) checkSwept() {
	for _, user := range r.users {
		user.unpinAll()
	}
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
