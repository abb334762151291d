package adder

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"mime/multipart"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/adderseam"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// Destination receives the blocks of one add on one peer. It is not safe for concurrent use.
type Destination interface {
	// Put sends a batch, which must not be modified afterwards. An empty batch is a keepalive. The
	// error may belong to an earlier batch; after an error, only Close may be called.
	Put(ctx context.Context, batch []api.Block) error
	// Flush ends the stream. It returns nil only if every block is verified and on the peer's disk.
	Flush() error
	// Close releases the destination, which protects the blocks from GC until then. It reports whether
	// the protection ended earlier, as when the peer restarted or disconnected.
	Close() (broke bool)
}

// Cluster is the part of the cluster that an add uses. An add replaces a failed destination and
// waits for the replacement only if the value also has the methods Allocation and Status of
// cluster.Cluster. It ignores the option PinUpdate unless the value has AllocationIn and ReadAt.
type Cluster interface {
	// Allocate chooses the peers that are to store a pin with the given options.
	Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error)
	Pin(ctx context.Context, request api.PinRequest) (api.PinResult, error)
}

// Deps holds the dependencies of an Adder.
type Deps struct {
	Self    peer.ID
	Cluster Cluster
	Peer    adderseam.Peer // set by the daemon
	// Open opens a block stream to a peer, which may be Self. The stream fails when ctx is cancelled.
	Open func(ctx context.Context, to peer.ID) (Destination, error)
	// Probe returns an error within seconds if another peer is frozen, unreachable or sick, but not if it is
	// slow. The add then replaces it if it can. If Probe is nil, only Config.StallTimeout applies.
	// For Self, only the daemon's error about a frozen disk counts.
	Probe func(ctx context.Context, to peer.ID) error
	// Lease protects the add from GC on this peer until release is called.
	Lease func(ctx context.Context) (release func(), err error)
	// Block reads a block that the cluster already has, or fails with api.CodeNotFound. If nil, no
	// block is found.
	Block func(ctx context.Context, c cid.Cid) ([]byte, error)
	// LocalBlock reads a block of this peer, and Peers starts a session that reads from the others. If both
	// are set, Block gets a short time for the blocks that they lack.
	LocalBlock func(ctx context.Context, c cid.Cid) ([]byte, error)
	Peers      func() func(context.Context, []cid.Cid) iter.Seq2[blocks.Block, error]
	// Reuse finds the blocks that peers already have. If nil, every block is sent to every destination.
	Reuse *reuse.Peers
	// Operations reaches the leader for an add with the option Shard. If nil, such adds are refused.
	Operations *operation.Registry
	// Namespace returns the quota and usage of a namespace. It is called for every block. If nil, adds
	// are not checked against quotas.
	Namespace func(name string) (api.Namespace, bool)
	// Reserved returns the bytes of the caller's quota that are set aside for other uploads. It may be nil.
	Reserved func(ctx context.Context) uint64
	// Memory is the peer's memory for requests. If nil, adds have a pool of their own; see Config.MaxMemory.
	Memory *share.Pool
	// Unpinned limits the adds that pin nothing or fail. It may be nil.
	Unpinned *share.Unpinned
	Logger   *slog.Logger // may be nil
	// Wall returns the time from which expiry is counted. If it is nil, the system clock is used.
	Wall func() time.Time
}

// Config sets the limits of an add. A zero field takes its default.
type Config struct {
	BatchBytes   int           // size of a batch sent to a destination; default 1 MiB
	QueueBatches int           // batches queued for a slow destination; default 4
	StallTimeout time.Duration // a destination that accepts no batch for this long is dropped; default 1 minute
	// MaxMemory is the memory in bytes that the concurrent adds of one namespace may use for bookkeeping and
	// batches, unless Deps.Memory is set.
	// The default is a quarter of GOMEMLIMIT, at most 1 GiB.
	MaxMemory int64
}

// MaxBlockBytes is the size of the largest block that Bitswap transfers, and so of the largest that is
// stored.
const MaxBlockBytes = 2 << 20

// maxConcurrentPins is the number of roots of one add that are pinned concurrently.
const maxConcurrentPins = 64

// Adder imports uploads into the cluster. It is safe for concurrent use.
type Adder struct {
	deps    Deps
	cluster clusterParts
	config  Config
	budget  *share.Pool
}

// New returns an Adder that imports uploads through deps. Zero fields of config take their defaults.
func New(deps Deps, config Config) *Adder {
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	if deps.Wall == nil {
		deps.Wall = time.Now
	}
	if deps.Block == nil {
		deps.Block = func(context.Context, cid.Cid) ([]byte, error) { return nil, api.ErrNotFound }
	}
	if config.BatchBytes <= 0 {
		config.BatchBytes = 1 << 20
	}
	if config.QueueBatches <= 0 {
		config.QueueBatches = 4
	}
	if config.StallTimeout <= 0 {
		config.StallTimeout = time.Minute
	}
	if config.MaxMemory <= 0 {
		config.MaxMemory = defaultMemory(debug.SetMemoryLimit(-1)) // -1 only reads the limit
	}
	parts := partsOf(deps.Cluster)
	if c := deps.Peer.Cluster; c != nil {
		deps.Cluster, parts = c, clusterParts{c, c, c, c}
	}
	return &Adder{deps: deps, cluster: parts, config: config, budget: cmp.Or(deps.Memory, share.NewMemory(config.MaxMemory))}
}

// Add imports an upload, writes its blocks to the peers that the cluster allocates, and pins its
// roots. Outputs come in Kubo's order: files as they are read, directories bottom-up, each root
// after its children. The output of a root, and everything after it, is emitted only once the pins
// are committed and have enough complete replicas (INV-COPIES). emit is never called concurrently
// or after Add returns; its error aborts the add.
//
// A root of a CAR whose output has Missing set has no complete replica, and is pinned only with Partial.
//
// With PinUpdate, the content goes to the holders of that pin of the caller, and takes its options.
//
// If Add fails, nothing is pinned unless the error says so. The error codes are invalid
// (parameters, upload or CAR), too_large, over_quota, rate_limited, no_space, unavailable, not_enough_peers, those
// of Cluster.Pin, and unknown_outcome if the pin exists but too few peers are known to have the blocks.
func (a *Adder) Add(ctx context.Context, upload *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error {
	plan, err := newPlan(params, a.deps.Wall)
	if err != nil {
		return err
	}
	quota := a.quotaOf(ctx, params)
	if err := quota.check(ctx, 0, 1); err != nil {
		return err
	}
	base, err := a.baseOf(ctx, params)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	store := a.store
	if plan = a.withDefaultCode(ctx, plan); plan.params.InShards() && !params.OnlyHash {
		store = a.storeSharded // each shard has its own protection
	} else if !params.OnlyHash {
		var release func()
		if ctx, release, err = a.lease(ctx); err != nil {
			return api.Errorf(api.CodeOf(err), "protect the upload from garbage collection: %w", err)
		}
		defer release()
	}
	memory, err := a.reserve(ctx, params)
	if err != nil {
		return err
	}
	defer memory.close()
	s := a.newSink(plan, memory)
	s.meter, s.base = newMeter(quota, memory), base
	if base != nil {
		s.affinity = base.Allocations
	}
	defer func() {
		cancel()
		s.close()
	}()
	out := &outputs{emit: emit, memory: memory}
	s.outputs = out
	if err := store(ctx, upload, s, out); err != nil {
		if !params.NoPin { // otherwise the meter has charged the blocks
			a.deps.Unpinned.ChargeFailed(ctx, s.written-uint64(s.bytes), err)
		}
		return err
	}
	if plan.car {
		out.roots = describeParts(out.roots, params)
	}
	if last := len(out.roots) - 1; last >= 0 {
		out.roots[last].Warning = strings.TrimSpace(ops.AddWarning(params) + " " + out.roots[last].Warning)
	}
	return out.release()
}

// store writes the blocks of an upload and, unless its parameters say otherwise, pins its roots.
func (a *Adder) store(ctx context.Context, upload *multipart.Reader, s *sink, out *outputs) error {
	if err := a.importUpload(ctx, upload, s.plan, s, out); err != nil {
		return uploadError(ctx, err)
	}
	if err := s.meter.measure(ctx, out.roots); err != nil {
		return err
	}
	s.mayPinEarly = !s.plan.params.NoPin && !s.plan.car
	holders, err := s.finish(ctx)
	if err != nil {
		return err
	}
	if !s.plan.params.OnlyHash && !s.plan.params.NoPin {
		return a.commit(ctx, s, holders, out.roots)
	}
	for i := range out.roots {
		out.roots[i].Allocations, out.roots[i].Copies = holders, len(holders)
	}
	return nil
}

// reserve takes the memory that is enough for most adds: one batch being filled and one being sent.
func (a *Adder) reserve(ctx context.Context, params api.AddParams) (*reservation, error) {
	namespace, request := api.CallerOf(ctx).In(), share.Of(ctx)
	if err := request.Identify(namespace); err != nil { // the listener does not know the namespace of an upload URL
		return nil, err
	}
	request.ChargeBody(bodyFactor, bodyAllowance)
	memory, batches := &reservation{lease: a.budget.Lease(namespace), request: request, scratch: a.deps.Peer.Scratch.For(namespace)}, 2
	if params.OnlyHash {
		batches = 1
	}
	return memory, memory.acquire(batches * a.config.BatchBytes)
}

// Check returns the error with which an add of about size bytes would be refused for its parameters
// or its quota. It writes nothing, and ignores conditions that may pass, such as peers being down.
func (a *Adder) Check(ctx context.Context, params api.AddParams, size uint64) error {
	plan, err := newPlan(params, a.deps.Wall)
	if err != nil || params.OnlyHash {
		return err
	}
	if err := a.quotaOf(ctx, params).check(ctx, size, 1); err != nil {
		return err
	}
	if err := a.deps.Unpinned.CheckFailed(api.CallerOf(ctx).In(), size); err != nil {
		return err
	}
	if _, err = a.baseOf(ctx, params); api.CodeOf(err) == api.CodeNotFound {
		return err
	} else if err == nil {
		_, err = a.deps.Cluster.Allocate(ctx, plan.options())
	}
	switch api.CodeOf(err) {
	case api.CodeInvalid, api.CodeForbidden, api.CodeOverQuota:
		return err
	case api.CodeNotEnoughPeers:
		if params.Erasure != "" {
			return err
		}
	}
	return nil
}

// importUpload converts the upload into blocks and collects the outputs of its roots in out.
func (a *Adder) importUpload(ctx context.Context, upload *multipart.Reader, plan plan, s *sink, out *outputs) error {
	request := share.Of(ctx)
	put := func(c cid.Cid, data []byte) error {
		request.ChargeBody(bodyFactor, bodyAllowance)
		return s.put(ctx, c, data)
	}
	if !plan.car {
		im := importer{plan: plan, put: put, out: out, memory: out.memory, entries: entryStore{spill: spill{memory: out.memory}}}
		return im.run(ctx, upload)
	}
	stored := &storedBlocks{deps: &a.deps}
	read := func(c cid.Cid) ([]byte, error) {
		s.meter.beginCopying()
		return stored.read(ctx, c)
	}
	im := carImporter{plan: plan, sink: s, readBlock: read, put: put, emit: out.emit,
		memory: out.memory, links: newLinkChecker(out.memory), byCid: make(map[cid.Cid]int)}
	var err error
	out.roots, err = im.run(ctx, upload)
	return err
}

// commit pins the roots, waits until enough peers have their blocks, and records those peers in roots.
func (a *Adder) commit(ctx context.Context, s *sink, holders []peer.ID, roots []api.AddedOutput) error {
	pinned, err := a.pin(ctx, s, holders, roots)
	if err != nil {
		return err
	}
	s.settle(ctx)
	stored := s.close()
	for i := range roots {
		if pinned[roots[i].Cid.Cid] == nil {
			continue
		}
		root, pin := &roots[i], pinned[roots[i].Cid.Cid].Pin
		root.Warning = pinned[root.Cid.Cid].Warning
		if root.Missing != nil {
			root.Allocations = pin.Allocations
			continue
		}
		if a.cluster.acks == nil || s.plan.params.Local && !pin.RootOnly() && !slices.ContainsFunc(stored, func(id peer.ID) bool { return !pin.AllocatedTo(id) }) {
			if len(stored) == 0 { // no destination is known to still have the blocks (INV-KEPT)
				return api.Errorf(api.CodeUnknownOutcome, "%s is pinned, but its blocks may be lost: every peer that received them "+
					"restarted or disconnected before the pin was made; add the content again", roots[len(roots)-1].Cid)
			}
			root.Allocations, root.Copies = pin.Allocations, len(stored)
			continue
		}
		result, err := writeack.Await(ctx, a.cluster.acks,
			writeack.Write{Pin: pin, Stored: stored, Failed: s.failed(), Bytes: s.written, NoRoom: s.diskFull()})
		if errors.Is(err, writeack.ErrUnpinned) {
			return err
		}
		if err == nil {
			result.Copies, err = a.verify(ctx, s, pinned[root.Cid.Cid], stored, result.Copies)
		}
		if err != nil {
			return api.Errorf(api.CodeUnknownOutcome, "%s is pinned, but has too few replicas: %w; %s", root.Cid, err, retryAdvice(pin))
		}
		root.Allocations, root.Copies = result.Allocations, result.Copies
		if s.wroteTarget(pin) {
			root.Warning = strings.TrimSpace(root.Warning + " " + s.shards.degradedWarning(root.Cid, root.Copies))
		}
	}
	return nil
}

func (a *Adder) pin(ctx context.Context, s *sink, holders []peer.ID, roots []api.AddedOutput) (map[cid.Cid]*api.PinResult, error) {
	plan := s.plan
	pinned := make(map[cid.Cid]*api.PinResult, len(roots))
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentPins)
	for _, root := range roots {
		if pinned[root.Cid.Cid] != nil || root.Missing != nil && !plan.params.Partial {
			continue
		}
		result := new(api.PinResult)
		pinned[root.Cid.Cid] = result
		group.Go(func() error {
			request := api.PinRequest{Cid: root.Cid, Options: s.namedPinOptions(root), Allocations: holders, Failed: s.failed(),
				Written: max(s.written, 1), // the block of an empty file counts too
				Size:    a.sizeOf(ctx, s, root, len(roots)), Keep: true, Affinity: s.affinity, Shards: s.sharding(root.Cid.Cid)}
			if root.Missing != nil { // an ordinary pin: its holders stay from part to part, fetch the blocks, and measure them
				request.Allocations = nil
			}
			if plan.params.RequestID != "" {
				// Each root needs its own request ID.
				request.RequestID = plan.params.RequestID + "/" + root.Cid.String()
			}
			response, err := a.deps.Cluster.Pin(ctx, request)
			if err != nil {
				return api.Errorf(api.CodeOf(err), "pin %s: %w", root.Cid, err)
			}
			*result = response
			return nil
		})
	}
	err := group.Wait()
	if err != nil && len(pinned) > 1 {
		return nil, partialPinError(err, pinned)
	}
	return pinned, err
}

// partialPinError adds to err how many of the other roots were pinned.
func partialPinError(err error, pinned map[cid.Cid]*api.PinResult) error {
	count := 0
	var example api.Cid
	for _, result := range pinned {
		if result.Pin.Cid.Defined() {
			count, example = count+1, result.Pin.Cid
		}
	}
	if count == 0 {
		return err
	}
	return api.Errorf(api.CodeOf(err), "%w (%d of %d roots are pinned, including %s; add the content again to pin the rest)", err,
		count, len(pinned), example)
}

// uploadError assigns a code to an error from reading the upload. Errors of destinations and of the
// cluster already have one.
func uploadError(ctx context.Context, err error) error {
	if errors.As(err, new(*api.Error)) {
		return err
	}
	if ctx.Err() != nil {
		return api.Errorf(api.CodeUnavailable, "add was cancelled: %w", context.Cause(ctx))
	}
	if errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) {
		return api.Errorf(api.CodeInvalid, "upload ended early: %w", err)
	}
	return api.Errorf(api.CodeInvalid, "read upload: %w", err)
}
