package build

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"sync"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/content/sourcegateway"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/shard/owner"
	"github.com/holdfast-ipfs/holdfast/internal/share"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Pinset is this peer's copy of the pinset.
type Pinset interface {
	Applied() uint64
	Get(cid.Cid) (api.Pin, bool, error)
	ClaimsOn(cid.Cid) ([]api.Claim, error)
	Shards(layout string) iter.Seq2[api.Pin, error]
	ShardedPins() iter.Seq2[api.Pin, error]
}

// Index knows the blocks in the shards of a layout.
type Index interface {
	Load(ctx context.Context, layout string, progress func()) error
	SizeIn(layout string, c cid.Cid) (size int, found bool, err error)
}

// Builder builds the shards of the pins that are allocated to this peer.
type Builder struct {
	Self   peer.ID
	Pinset Pinset
	Index  Index
	// Live lists the members that are not known to be lost.
	Live func() []peer.ID
	// Sources returns the IPFS nodes of a pin's other holders and origins.
	Sources func(api.Pin) []peer.AddrInfo
	// Stream reads blocks from anywhere without storing them.
	Stream func(ctx context.Context, pin api.Pin, holders []peer.AddrInfo) contract.Reading
	Store  func(ctx context.Context, pin api.Pin, source iter.Seq2[blocks.Block, error]) error
	// Verify test-decodes the stored parity of a stripe, and fails with decode.ErrParity if it is wrong.
	Verify  func(ctx context.Context, stripe api.Stripe, progress func()) error
	Report  func(context.Context, ops.BuildReport) error
	Ask     statusquery.Asker
	Memory  *share.Pool
	Scratch *scratch.Dir // see dag.Walk.Scratch
	Logger  *slog.Logger
}

const (
	pollInterval    = time.Second
	unplacedTimeout = 10 * time.Second
)

// errSuperseded ends a build that is no longer up to this peer.
var errSuperseded = errors.New("the pin has changed, or another holder builds its shards")

// builderOf returns the holder that is to build the shards of a pin, or "" if there are none to build. Peers may
// disagree for a moment, which costs only a redundant shard.
func (b *Builder) builderOf(pin api.Pin) peer.ID {
	if !owner.NeedsBuilder(pin.Sharding) || pin.Mode.MaxDepth() >= 0 {
		return ""
	}
	live := b.Live()
	holders := pin.Allocations
	if pin.IsEverywhere() {
		holders = slices.Sorted(slices.Values(live))
	}
	for _, id := range holders {
		if slices.Contains(live, id) {
			return id
		}
	}
	return ""
}

// Fetch is the tracker's fetch of a pin in the state building. It builds the shards, or repeats the progress and
// the failure of the holder that does. It never succeeds: the leader gives the pin another form, which cancels it.
func (b *Builder) Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo,
	progress func(blocks, bytes uint64), more func(context.Context) error) error {
	for failedBefore := false; ; {
		current, _, err := b.Pinset.Get(pin.Cid.Cid)
		if err != nil {
			return fmt.Errorf("read pinset: %w", err)
		}
		switch builder := b.builderOf(current); builder {
		case b.Self:
			if err := b.build(ctx, current, holders, progress, more); err != nil && !errors.Is(err, errSuperseded) {
				return err
			}
		case "":
		default:
			report := b.reportOf(ctx, current, builder)
			progress(report.Blocks, report.Bytes)
			if report.State() == copies.Failed && failedBefore { // at first it may not have seen the pin's latest change
				return api.Errorf(report.ErrorCode, "%s", report.Error).Because(report.Reason).Exceeding(report.Limit)
			}
			failedBefore = report.State() == copies.Failed
		}
		if progress(0, 0); !backoff.Sleep(ctx, pollInterval) {
			return context.Cause(ctx)
		}
	}
}

func (b *Builder) reportOf(ctx context.Context, pin api.Pin, holder peer.ID) copies.Holder {
	for _, info := range b.Ask.Holdings(ctx, pin) {
		return copies.In(info).Holder(holder)
	}
	return copies.Holder{}
}

// build makes one attempt. Unless it is waiting for a block, it calls progress at least every pollInterval.
func (b *Builder) build(ctx context.Context, pin api.Pin, holders []peer.AddrInfo,
	progress func(blocks, bytes uint64), more func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	t := &traversal{pin: pin, index: b.Index, memory: b.Memory, scratch: b.Scratch, progress: progress, more: more}
	t.read = b.Stream(t.order.In(ctx), pin, holders)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		for backoff.Sleep(ctx, pollInterval) {
			if b.superseded(pin) {
				cancel(errSuperseded)
			} else if !t.waiting.Load() {
				progress(0, 0)
			}
		}
	})
	err := b.Index.Load(ctx, pin.Sharding.Layout, func() {})
	if err == nil {
		err = b.Store(ctx, b.withLowestMinimum(pin), t.blocks(ctx))
	}
	if err == nil {
		report := ops.BuildReport{Layout: pin.Sharding.Layout}
		report.Blocks, report.Bytes = t.walk.Progress()
		err = b.Report(ctx, report)
	}
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return sourcegateway.Explain(trackerseam.LookupOf(t.err).Explain(context.Cause(ctx)), sourcegateway.Problems(t.err))
	case t.err != nil:
		return t.err
	case b.overtaken(pin):
		return errSuperseded
	case errors.Is(err, api.ErrNotEnoughPeers) && pin.Sharding.State == api.ShardsBuilding && pin.Sharding.Erasure != "":
		b.reportUnplaced(ctx, t, err)
	}
	return storageError(err)
}

// withLowestMinimum returns pin with the lowest minimum replication of the claims that need its shards
// (INV-ISOLATED), and at most that of the live peers. As for whole copies, repair adds the missing replicas.
func (b *Builder) withLowestMinimum(pin api.Pin) api.Pin {
	pin.ReplicationFactorMin = min(pin.ReplicationFactorMin, max(1, len(b.Live())))
	claims, _ := b.Pinset.ClaimsOn(pin.Cid.Cid) // without them, the pin's minimum stands
	for _, claim := range claims {
		if claim.Options.Mode.MaxDepth() < 0 {
			pin.ReplicationFactorMin = min(pin.ReplicationFactorMin, claim.Options.ReplicationFactorMin)
		}
	}
	return pin
}

// reportUnplaced tells the leader the size of a pin that has too few peers, so that it can have whole copies meanwhile.
func (b *Builder) reportUnplaced(ctx context.Context, t *traversal, cause error) {
	ctx, cancel := context.WithTimeout(ctx, unplacedTimeout)
	defer cancel()
	for root, err := range t.read(ctx, []cid.Cid{t.pin.Cid.Cid}) {
		if err == nil { // after any error, the next attempt reports again
			_ = b.Report(ctx, ops.BuildReport{Layout: t.pin.Sharding.Layout, Problem: cause.Error(), Unplaced: true,
				Bytes: dag.DeclaredSize(t.pin.Cid.Cid, root.RawData())})
		}
	}
}

// superseded reports whether the layout that pin had as its Target is no longer up to this peer.
func (b *Builder) superseded(pin api.Pin) bool {
	now, _, err := b.Pinset.Get(pin.Cid.Cid)
	now.Sharding = now.Sharding.Target()
	return err == nil && (b.builderOf(now) != b.Self || now.Sharding.Layout != pin.Sharding.Layout || now.Sharding.State != pin.Sharding.State)
}

// overtaken reports whether all shards of a pin exist by now, so that the leader refuses further ones.
func (b *Builder) overtaken(pin api.Pin) bool {
	now, _, err := b.Pinset.Get(pin.Cid.Cid)
	return err == nil && now.Sharding != nil && now.Sharding.Target().Shards > 0
}

// storageError keeps the tracker from taking another peer's failure for one of its own node or disk.
func storageError(err error) error {
	reason := api.ReasonInternal
	switch api.CodeOf(err) {
	case api.CodeNoSpace:
		reason = api.ReasonDiskFull
	case api.CodeNotEnoughPeers:
		reason = api.ReasonNotEnoughPeers
	}
	return api.Errorf(api.CodeNotEnoughPeers, "%s", err.Error()).Because(reason)
}
