package pintracker

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
)

// Source is the replicated pinset, which says what this peer should have pinned. If it also has
// the method ClaimsOn of state.Pinset, each claim is kept at its own depth and all their origins are used.
type Source interface {
	Get(cid.Cid) (api.Pin, bool, error)
	GetMany([]cid.Cid, []api.Pin) error           // fills the second slice in order; Revision is 0 for a missing pin
	Pins(api.PinFilter) iter.Seq2[api.Pin, error] // ordered by CID bytes
	Changes(since uint64) ([]api.Change, bool)    // false if the change feed no longer reaches back to since
	Changed() <-chan struct{}                     // closed at the next change
	Applied() uint64
}

// Node is the IPFS node that the tracker fetches into, pins in and unpins from.
type Node interface {
	// Fetch returns nil once all blocks of the pin are stored locally. progress receives the running
	// totals and may be called from any goroutine. While the node delays the fetch on purpose, it
	// repeats the same totals periodically.
	//
	// more blocks until the node may fetch more than the pin's first block, or read many of its local
	// blocks. It is called at most once, and need not be called for a small pin.
	Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error
	// Pin pins all pins durably or returns an error. It replaces an existing pin of another mode.
	Pin(ctx context.Context, pins []api.Pin) error
	// Unpin removes the pins. A CID that is not pinned is not an error.
	Unpin(ctx context.Context, cids []cid.Cid) error
	Repository
}

// Updater fetches a pin derived from another pin (its PinUpdate) without traversing the blocks that they
// share.
type Updater interface {
	// FetchUpdate is like Fetch, for a base pin that is complete on this peer and has the size was. It
	// must return nil only if the new pin is complete, whatever happens to the base pin meanwhile.
	FetchUpdate(ctx context.Context, pin api.Pin, was api.Amount, holders []peer.AddrInfo, progress func(blocks, bytes uint64),
		more func(context.Context) error) error
}

// Repository is the node's storage. It can be lost, replaced or corrupted without the tracker being
// notified.
type Repository interface {
	// RepoID identifies the repository. The ID changes when the repository is emptied or replaced.
	RepoID(ctx context.Context) (string, error)
	// Kept reports for each CID whether the node has pinned it.
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
	// Check returns the first missing block of a pin, or cid.Undef. The first from blocks were read
	// earlier and are only checked for existence. pace receives the blocks and bytes read since its
	// last call, and may block.
	Check(ctx context.Context, pin api.Pin, from uint64,
		pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error)
	// Below calls visit for each link in the locally stored blocks of roots, until visit returns false.
	// It does not read leaves.
	Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error
	// Damaged returns the blocks found to be corrupt, which Check reports as missing. DamageFound
	// signals when more are found.
	Damaged() []cid.Cid
	DamageFound() <-chan struct{}
}

// Strays gives access to orphan pins: pins that the node holds for the cluster but that the tracker
// may have no record of.
type Strays interface {
	// ClusterPins yields every CID that the node has pinned for the cluster.
	ClusterPins(ctx context.Context) iter.Seq2[cid.Cid, error]
	// LeaveToUser converts cluster pins into user pins, which the node's user can list and remove.
	LeaveToUser(ctx context.Context, cids []cid.Cid) error
}

// Holders returns the peers that have, or probably have, the blocks of a pin.
type Holders func(api.Pin) []peer.AddrInfo

// Released reports whether enough of the new holders of a moved pin have it for this peer to unpin
// it. It is not called for pins removed from the pinset, nor for pins that this peer rejected for
// their size or for lack of space.
type Released func(ctx context.Context, pin api.Pin) bool

// Events holds optional callbacks. They are called from the tracker's goroutines with no lock held,
// and must return quickly.
type Events struct {
	Pinned       func(api.PinInfo)
	Failed       func(api.PinInfo) // an attempt to pin or unpin failed
	Unpinned     func(cid.Cid)
	QueueChanged func(queued uint64)
}

// Deps holds the dependencies of a Tracker.
type Deps struct {
	// NamespaceLanes reports whether namespaces take turns in the queues of retries and repairs too. Releases
	// before command version 10 cannot read such queues. It may be nil.
	NamespaceLanes func() bool

	Source  Source
	Node    Node
	Peer    *trackerseam.Peer // set by the daemon
	Updater Updater           // if nil, an updated pin is fetched like any other
	Holders Holders           // if nil, no holders are known
	// Released is called before a pin that moved to other peers is unpinned. If nil, the pin is
	// unpinned at once.
	Released Released
	// MeasureSharded returns the size of a depth-limited pin whose blocks are in shards. It is required if the
	// pinset has sharded pins.
	MeasureSharded func(context.Context, api.Pin) (api.Amount, error)
	// Needed reports which of cids, all removed from the pinset, must stay pinned in the node for now
	// because incomplete pins may link to them. If nil, none must.
	Needed func(ctx context.Context, cids []cid.Cid) []bool
	Held   func() int64 // bytes received but not yet written; optional
	Strays Strays       // if nil, orphan pins are not searched for and stay in the node
	// Current blocks until the pinset contains every write acknowledged before the call. It is called
	// before the search for orphan pins, and before content is dropped for its size.
	Current func(context.Context) error
	// MayUnpin is called before each batch of unpins. An error fails the batch, which is retried later.
	// If nil, unpinning is always allowed.
	MayUnpin func(context.Context) error
	FS       vfs.FS // default: the OS file system
	Dir      string // directory of the status store
	Logger   *slog.Logger
	Events   Events
	Wall     func() time.Time // wall clock, which may jump; default time.Now
}

// peerOf adapts the dependencies of a program that was written against a release.
func peerOf(source Source, node Node) *trackerseam.Peer {
	var out trackerseam.Peer
	if claims, ok := source.(claimSource); ok {
		out.ClaimsOn = claims.ClaimsOn
	}
	if embedded, ok := node.(trackerseam.Node); ok {
		out.Store.Losses = trackerseam.StoreOf(embedded).Losses
	}
	return &out
}

func (d *Deps) setDefaults() {
	if d.Peer == nil {
		d.Peer = peerOf(d.Source, d.Node)
	}
	if d.FS == nil {
		d.FS = vfs.Default
	}
	if d.Logger == nil {
		d.Logger = slog.New(slog.DiscardHandler)
	}
	if d.Holders == nil {
		d.Holders = func(api.Pin) []peer.AddrInfo { return nil }
	}
	if d.Released == nil {
		d.Released = func(context.Context, api.Pin) bool { return true }
	}
	if d.Current == nil {
		d.Current = func(context.Context) error { return nil }
	}
	if d.MayUnpin == nil {
		d.MayUnpin = func(context.Context) error { return nil }
	}
	if d.Wall == nil {
		d.Wall = time.Now
	}
}
