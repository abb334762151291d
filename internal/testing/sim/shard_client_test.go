package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/state"
)

// shardClient sends requests about one dataset, one at a time. A form is ops.ToWhole, ops.ToShards or an erasure code.
type shardClient struct {
	world  *world
	data   *dataset
	rng    *rand.Rand
	copies int // the replication factor that it asks for

	pinned bool                 // a pin or an add was acknowledged
	form   string               // what it has last asked for
	adding atomic.Pointer[Peer] // the peer of an add in progress

	mu       sync.Mutex
	promised bool // the cluster has said that it stores the dataset
}

func codeIn(form string) api.Erasure {
	if form == ops.ToWhole || form == ops.ToShards {
		return ""
	}
	return api.Erasure(form)
}

func (s *shardClient) options(form string) api.PinOptions {
	options := replicas(s.copies, s.copies)
	options.Mode, options.Origins = api.ModeRecursive, s.world.Origin.addresses()
	if form != ops.ToWhole {
		options.Shard, options.ShardSize, options.Erasure = true, api.MinShardSize, codeIn(form)
	}
	return options
}

// send makes one attempt through a random peer, and notes its outcome.
func (s *shardClient) send(what string, request func(context.Context, *daemon.Daemon) error) error {
	p, began := s.world.randomPeer(s.rng), time.Now()
	if !p.up() {
		return errNoPeer
	}
	err := s.world.use(p, time.Minute, func(ctx context.Context, proc *process) error {
		return request(api.WithCaller(ctx, api.Caller{Namespace: api.DefaultNamespace}), proc.daemon)
	})
	event := fmt.Sprintf("through %s, after %s: %s: %v", p.Name, time.Since(began), what, err)
	s.world.logger.Info("client: " + event)
	s.world.noteEvent(time.Now().Format("15:04:05.000: ") + event)
	if err != nil && api.CodeOf(err) == api.CodeInvalid {
		s.world.fail("INV-ANSWER", "a valid request was refused: %s", event)
	}
	return err
}

// add uploads the dataset as files or as a CAR. It may fail.
func (s *shardClient) add(form string) {
	upload, params := s.data.upload([]string{"unixfs", "car"}[s.rng.IntN(2)])
	params.PinOptions, s.form = s.options(form), form
	var root api.Cid
	if s.send("add "+params.Format, func(ctx context.Context, via *daemon.Daemon) error {
		s.adding.Store(s.world.ByID(via.ID()))
		defer s.adding.Store(nil)
		return via.Adder().Add(ctx, upload, params, func(out api.AddedOutput) error { root = out.Cid; return nil })
	}) != nil {
		return
	}
	if root != s.data.root {
		s.world.fail("INV-ANSWER", "the add of %s returned %s", s.data.root, root)
	}
	s.pinned = true
	s.setPromised(true)
}

// pin gives the dataset to the origin, and pins it.
func (s *shardClient) pin(form string) {
	s.world.must(s.world.Origin.PutBlocks(context.Background(), s.data.blocks))
	s.world.must(s.send("pin", func(ctx context.Context, via *daemon.Daemon) error {
		_, err := via.Cluster().Pin(ctx, api.PinRequest{Cid: s.data.root, Options: s.options(form)})
		return err
	}))
	s.pinned, s.form = true, form
}

func (s *shardClient) convert(form string) {
	request := ops.ConvertRequest{Cid: s.data.root, To: form, Erasure: codeIn(form)}
	if form != ops.ToWhole {
		request.ShardSize = api.MinShardSize
	}
	if request.Erasure != "" {
		request.To = ops.ToErasure
	}
	s.world.must(s.send("convert to "+form, func(ctx context.Context, via *daemon.Daemon) error {
		_, err := ops.Convert.Call(ctx, via.Cluster().Operations(), request)
		return err
	}))
	s.form = form
}

// stored returns the latest version of the pin that a running peer has.
func (s *shardClient) stored() (latest api.Pin) {
	for _, p := range s.world.Peers() {
		if proc := p.proc.Load(); proc != nil && proc.ready() {
			if pin, _, err := proc.daemon.Pinset().Get(s.data.root.Cid); err == nil && pin.Revision > latest.Revision {
				latest = pin
			}
		}
	}
	return latest
}

// work returns the add, build, conversion or repair of a stripe in progress and a peer that does it, or else a nil peer.
func (s *shardClient) work() (api.ShardingState, *Peer) {
	if p := s.adding.Load(); p != nil {
		return shardsAdding, p
	}
	pin := s.stored()
	switch p := s.repairer(pin); {
	case p != nil:
		return shardsRepairing, p
	case pin.Sharding == nil || pin.Sharding.Target().State == api.ShardsStored:
		return "", nil
	case pin.Sharding.Next != nil:
		return shardsRecoding, s.world.ByID(pin.Allocations[0])
	}
	return pin.Sharding.State, s.world.ByID(pin.Allocations[0])
}

// repairer returns a running peer that lacks an erasure-coded shard which it is allocated, or nil.
func (s *shardClient) repairer(pin api.Pin) *Peer {
	if !pin.Sharding.Complete() || pin.Sharding.Erasure == "" {
		return nil
	}
	for _, p := range s.world.Peers() {
		if proc := p.proc.Load(); proc != nil && proc.ready() {
			for shard, err := range proc.daemon.Pinset().Shards(pin.Sharding.Layout) {
				if err == nil && shard.AllocatedTo(p.ID) && !slices.Contains(p.Disk.Pins(), shard.Cid.Cid) {
					return p
				}
			}
		}
	}
	return nil
}

// unpin retries until the outcome is known.
func (s *shardClient) unpin() {
	s.pinned = false
	s.setPromised(false)
	request := api.UnpinRequest{Cid: s.data.root, RequestID: fmt.Sprint(s.rng.Uint64())}
	for start := time.Now(); time.Since(start) < settleLimit; time.Sleep(time.Second) {
		err := s.send("unpin", func(ctx context.Context, via *daemon.Daemon) error {
			_, err := via.Cluster().Unpin(ctx, request)
			return err
		})
		if err == nil || errors.Is(err, api.ErrNotFound) {
			return
		}
	}
	s.world.fail("INV-LEADER", "%s cannot be unpinned", s.data.root)
}

func (s *shardClient) setPromised(promised bool) {
	s.mu.Lock()
	s.promised = promised
	s.mu.Unlock()
	s.checkPromise()
}

// checkPromise checks INV-FORM. The disk of a lost peer still counts, as the one failure that two copies allow.
func (s *shardClient) checkPromise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.promised {
		return
	}
	if err := s.data.checkCopies(s.world.Peers(), s.copies); err != nil {
		s.promised = false
		s.world.fail("INV-FORM", "at %s, %v", time.Now().Format("15:04:05.000"), err)
	}
}

// checkForm checks that a form which has no other beside it is complete (INV-FORM). Counting blocks would
// miss an early switch, because GC keeps the old form while the new one is pending.
func (s *shardClient) checkForm(p *Peer) {
	s.mu.Lock()
	promised := s.promised
	s.mu.Unlock()
	var pin api.Pin
	var problem error
	err := s.world.withPinset(p, func(pinset *state.Pinset) (err error) {
		pin, _, err = pinset.Get(s.data.root.Cid)
		problem = s.formProblem(pinset, pin)
		return err
	})
	found, ok := errors.AsType[violation](problem)
	if !promised || err != nil || !ok {
		return
	}
	_ = s.world.withPinset(p, func(pinset *state.Pinset) error { // the disks may have been ahead of the first read
		now, _, err := pinset.Get(s.data.root.Cid)
		if err == nil && now.Revision == pin.Revision {
			s.world.fail(found.invariant, "at %s, %s %s", time.Now().Format("15:04:05.000"), s.data.root, found.text)
		}
		return err
	})
}

func (s *shardClient) formProblem(pinset *state.Pinset, pin api.Pin) error {
	if pin.Revision == 0 {
		return violated("INV-ACK", "is not pinned")
	}
	if pin.Sharding == nil || pin.Sharding.State == api.ShardsSplitting && pin.Sharding.Shards == 0 {
		whole := slices.DeleteFunc(slices.Clone(s.world.Peers()), func(p *Peer) bool { return s.data.checkCopies([]*Peer{p}, 1) != nil })
		if len(whole) < s.copies {
			return violated("INV-FORM", "has %d whole copies and the shards %+v", len(whole), pin.Sharding)
		}
		return nil
	}
	var shards []api.Pin
	for shard, err := range pinset.Shards(pin.Sharding.Layout) {
		if shards = append(shards, shard); err != nil {
			return err
		}
	}
	if found := uint64(len(shards)); pin.Sharding.Shards == 0 || found < pin.Sharding.Shards {
		return violated("INV-FORM", "has %d shards and is %+v", found, pin.Sharding)
	}
	return errors.Join(checkStripes(shards), checkApart(shards))
}
