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

var shardNamespaces = []string{api.DefaultNamespace, "second"}

// shardClient sends random requests about one dataset, one at a time.
type shardClient struct {
	world   *world
	data    *dataset
	rng     *rand.Rand
	minimum int           // the lowest replication factor that it asks for
	codes   []api.Erasure // it chooses one for each request for shards; "" and an empty list mean plain shards

	claims    []string             // the namespaces with an acknowledged claim
	published bool                 // the origin has the dataset
	form      string               // the target of an acknowledged conversion, unless a later request may have changed it
	adding    atomic.Pointer[Peer] // the peer of a sharded add in progress
	erasure   api.Erasure          // the code of form
	destroyed atomic.Int32         // disks that were wiped or corrupted, each of which may have cost a copy

	mu       sync.Mutex
	promised bool // the cluster has said that it stores the dataset
}

func (s *shardClient) step() {
	s.checkForm()
	namespace := shardNamespaces[s.rng.IntN(4)/3]
	switch n := s.rng.IntN(12); {
	case len(s.claims) == 0 && n < 6, n < 2:
		s.add(namespace, s.options(s.rng.IntN(3) > 0))
	case len(s.claims) == 0:
		s.publish()
		s.pin(namespace, s.options(s.rng.IntN(4) > 0))
	case n < 4:
		s.pin(namespace, s.options(s.rng.IntN(3) == 0))
	case n < 8:
		s.convert()
	case n < 9:
		s.leave(s.claims[s.rng.IntN(len(s.claims))])
	}
	if len(s.claims) > 0 && s.published {
		s.askStatus()
	}
}

func (s *shardClient) options(shard bool) api.PinOptions {
	low := s.minimum + s.rng.IntN(4)/3
	options := replicas(low, max(low, s.minimum+s.rng.IntN(2)))
	options.Mode, options.Origins = api.ModeRecursive, s.world.Origin.addresses()
	if shard {
		options.Shard, options.ShardSize, options.Erasure = true, api.MinShardSize, s.code()
	}
	if code := options.Erasure; code != "" {
		options.ReplicationFactorMin, options.ReplicationFactorMax = min(low, code.Copies()), min(options.ReplicationFactorMax, code.Copies())
	}
	return options
}

func (s *shardClient) code() api.Erasure {
	if len(s.codes) == 0 {
		return ""
	}
	return s.codes[s.rng.IntN(len(s.codes))]
}

// send makes one attempt through a random peer, and notes its outcome.
func (s *shardClient) send(namespace, what string, request func(context.Context, *daemon.Daemon) error) error {
	p, began := s.world.randomPeer(s.rng), time.Now()
	if !p.up() {
		return errNoPeer
	}
	err := s.world.use(p, time.Minute, func(ctx context.Context, proc *process) error {
		return request(api.WithCaller(ctx, api.Caller{Namespace: namespace}), proc.daemon)
	})
	event := fmt.Sprintf("%.14s in %s through %s, after %s: %s: %v", s.data.root, namespace, p.Name, time.Since(began), what, err)
	s.world.logger.Info("client: " + event)
	s.world.noteEvent(time.Now().Format("15:04:05.000: ") + event)
	if err != nil && api.CodeOf(err) == api.CodeInvalid {
		s.world.fail("INV-ANSWER", "a valid request was refused: %s", event)
	}
	return err
}

// claim sends a request that pins the dataset, and reports whether it was acknowledged.
func (s *shardClient) claim(namespace, what string, o api.PinOptions, request func(context.Context, *daemon.Daemon) error) bool {
	err := s.send(namespace, fmt.Sprintf("%s, %d to %d copies, shard %t %s", what, o.ReplicationFactorMin, o.ReplicationFactorMax, o.Shard, o.Erasure), request)
	if err == nil && !slices.Contains(s.claims, namespace) {
		s.claims = append(s.claims, namespace)
	}
	return err == nil
}

func (s *shardClient) add(namespace string, options api.PinOptions) {
	upload, params := s.data.upload([]string{"unixfs", "car"}[s.rng.IntN(2)])
	params.PinOptions, s.form = options, ""
	var root api.Cid
	if !s.claim(namespace, "add "+params.Format, options, func(ctx context.Context, via *daemon.Daemon) error {
		if options.Shard {
			s.adding.Store(s.world.ByID(via.ID()))
			defer s.adding.Store(nil)
		}
		return via.Adder().Add(ctx, upload, params, func(out api.AddedOutput) error { root = out.Cid; return nil })
	}) {
		return
	}
	if root != s.data.root {
		s.world.fail("INV-ANSWER", "the add of %s returned %s", s.data.root, root)
	}
	s.setPromised(true)
}

func (s *shardClient) pin(namespace string, options api.PinOptions) {
	most := options.ReplicationFactorMax
	if !slices.Contains(s.claims, namespace) { // once the pin is shared, the maximum of every claim counts
		most = max(most, s.stored().ReplicationFactorMax)
	}
	if options.Shard || s.erasure != "" && most > s.erasure.Copies() {
		s.form = ""
	}
	s.claim(namespace, "pin", options, func(ctx context.Context, via *daemon.Daemon) error {
		_, err := via.Cluster().Pin(ctx, api.PinRequest{Cid: s.data.root, Options: options})
		return err
	})
}

// convert asks for the other form, which reverses a conversion in progress, or for any of codes.
func (s *shardClient) convert() {
	request := ops.ConvertRequest{Cid: s.data.root, To: ops.ToWhole}
	if now := s.stored().Sharding; now == nil || now.State == api.ShardsJoining || len(s.codes) > 0 && s.rng.IntN(4) > 0 {
		request.To, request.ShardSize = ops.ToShards, api.MinShardSize
		if code := s.code(); code != "" && code.Copies() >= s.stored().ReplicationFactorMin {
			request.To, request.Erasure = ops.ToErasure, code
		}
	}
	err := s.send(s.claims[0], fmt.Sprint("convert to ", request.To, " ", request.Erasure), func(ctx context.Context, via *daemon.Daemon) error {
		_, err := ops.Convert.Call(ctx, via.Cluster().Operations(), request)
		return err
	})
	if s.form = ""; err == nil {
		s.form, s.erasure = request.To, request.Erasure
	}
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

// due returns the number of copies that must exist at any time.
func (s *shardClient) due() int { return s.minimum - int(s.destroyed.Load()) }

// leave removes a claim. With the last one go those that failed requests may have made.
func (s *shardClient) leave(namespace string) {
	if s.claims = slices.DeleteFunc(s.claims, func(name string) bool { return name == namespace }); len(s.claims) == 0 {
		s.unpinAll()
	} else {
		s.unpin(namespace)
	}
}

func (s *shardClient) unpinAll() {
	s.claims, s.form = nil, ""
	s.setPromised(false)
	for _, namespace := range shardNamespaces {
		s.unpin(namespace)
	}
}

// unpin retries until the outcome is known, so that it cannot remove a later claim.
func (s *shardClient) unpin(namespace string) {
	request := api.UnpinRequest{Cid: s.data.root, RequestID: fmt.Sprint(s.rng.Uint64())}
	for start := time.Now(); time.Since(start) < settleLimit; time.Sleep(time.Second) {
		err := s.send(namespace, "unpin", func(ctx context.Context, via *daemon.Daemon) error {
			_, err := via.Cluster().Unpin(ctx, request)
			return err
		})
		if err == nil || errors.Is(err, api.ErrNotFound) {
			return
		}
	}
	s.world.fail("INV-LEADER", "%s cannot be unpinned", s.data.root)
}

func (s *shardClient) askStatus() {
	err := s.send(s.claims[0], "is it pinned", func(ctx context.Context, via *daemon.Daemon) error {
		if err := via.Cluster().Barrier(ctx); err != nil {
			return err
		}
		pin, err := via.Cluster().Allocation(ctx, s.data.root)
		if err != nil {
			return err
		}
		info, err := via.Cluster().Status(ctx, s.data.root, false)
		if status := api.ServiceStatusOf(pin, info); err == nil && status != api.ServicePinned {
			return fmt.Errorf("it is %s", status)
		}
		return err
	})
	if err == nil {
		s.setPromised(true)
	}
}

func (s *shardClient) publish() {
	s.published = true
	s.world.must(s.world.Origin.PutBlocks(context.Background(), s.data.blocks))
}

// setPromised also takes the dataset from the origin, which must not make up for a loss.
func (s *shardClient) setPromised(promised bool) {
	s.mu.Lock()
	s.promised, s.published = promised, false
	s.mu.Unlock()
	for _, block := range s.data.blocks {
		s.world.Origin.disk.Lose(block.Cid())
	}
	s.checkPromise()
}

// checkPromise checks INV-FORM. The disk of a lost peer still counts, as the one failure that two copies allow.
func (s *shardClient) checkPromise() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.promised {
		return
	}
	if err := s.data.checkCopies(s.world.Peers(), s.due()); err != nil {
		s.promised = false
		s.world.fail("INV-FORM", "at %s, %v", time.Now().Format("15:04:05.000"), err)
	}
}

// checkForm checks that a form which has no other beside it is complete (INV-FORM). Counting blocks would
// miss an early switch, because GC keeps the old form while the new one is pending.
func (s *shardClient) checkForm() {
	s.mu.Lock()
	promised := s.promised
	s.mu.Unlock()
	p := s.world.randomPeer(s.rng)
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
		if len(whole) < s.due() {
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
