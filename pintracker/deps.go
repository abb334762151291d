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
)

// Source is the pinset: what should be here.
type Source interface {
	Get(cid.Cid) (api.Pin, bool, error)
	GetMany([]cid.Cid, []api.Pin) error           // into as many places, in their order; revision 0: there is none
	Pins(api.PinFilter) iter.Seq2[api.Pin, error] // in the order of CIDs' bytes
	Changes(since uint64) ([]api.Change, bool)    // false: it no longer reaches back that far
	Changed() <-chan struct{}                     // closed at the next change
	Applied() uint64
}

// Node is the IPFS node: what is here.
type Node interface {
	// Fetch returns nil when all that the pin keeps is in the local store.
	// progress takes the totals so far and may be called from any goroutine. Now and
	// then it is told the same again while the node waits by its own choice.
	//
	// more returns when the node may get more than the first block of the pin, or read much of
	// it that is here. It is called once, and for a small pin it need not be.
	Fetch(ctx context.Context, pin api.Pin, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error
	// Pin has pinned all of them, durably, or returns an error. It replaces a
	// pin of another mode.
	Pin(ctx context.Context, pins []api.Pin) error
	// Unpin has let go of all of them; what was not pinned counts as such.
	Unpin(ctx context.Context, cids []cid.Cid) error
	Repository
}

// Updater fetches a pin that was made from another one, its PinUpdate, without looking again
// at what both have.
type Updater interface {
	// FetchUpdate is Fetch where that other one is pinned here as a whole, with so many
	// blocks and bytes. It must return only when the new one is whole, too, whatever
	// becomes of the other meanwhile.
	FetchUpdate(ctx context.Context, pin api.Pin, was api.Amount, holders []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error
}

// Repository is where the node keeps what it has. It can be lost, exchanged or
// damaged behind the tracker's back.
type Repository interface {
	// RepoID names it: an emptied or another one has another name.
	RepoID(ctx context.Context) (string, error)
	// Kept says which of these the node has pinned, in their order.
	Kept(ctx context.Context, cids []cid.Cid) ([]bool, error)
	// Check returns the first block of a pin that is not there, or the undefined
	// CID. The first blocks, so many as from says, are only looked for: they were
	// read before. pace is told how many blocks and bytes were read since the last
	// time, and may wait.
	Check(ctx context.Context, pin api.Pin, from uint64, pace func(ctx context.Context, blocks int, bytes uint64) error) (missing cid.Cid, err error)
	// Below calls visit with what pins link to, as far as their blocks are here, until that
	// returns false. It reads no leaves.
	Below(ctx context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error
	// Damaged are the blocks whose bytes were found to be wrong; Check calls
	// them missing. DamageFound receives when there are more of them.
	Damaged() []cid.Cid
	DamageFound() <-chan struct{}
}

// Strays are pins that were made for the cluster, and that this peer may know nothing of.
type Strays interface {
	// ClusterPins yields all that the node has pinned for the cluster.
	ClusterPins(ctx context.Context) iter.Seq2[cid.Cid, error]
	// LeaveToUser makes such pins the user's, who sees them and can remove them.
	LeaveToUser(ctx context.Context, cids []cid.Cid) error
}

// Holders says who surely or likely has the blocks of a pin.
type Holders func(api.Pin) []peer.AddrInfo

// Released says whether this peer may let go of a pin that others hold now:
// enough of them have it. It is asked for pins that moved, not for those that
// were removed, nor for those that were too large for this peer or found no space.
type Released func(ctx context.Context, pin api.Pin) bool

// Events are told what happened. Each may be nil; they are called from the
// tracker's goroutines, without locks, and must be quick.
type Events struct {
	Pinned       func(api.PinInfo)
	Failed       func(api.PinInfo) // an attempt to pin or unpin failed
	Unpinned     func(cid.Cid)
	QueueChanged func(queued uint64)
}

// Deps are what a Tracker works with.
type Deps struct {
	Source  Source
	Node    Node
	Updater Updater // nil: an updated pin is fetched like any other
	Holders Holders // nil: nobody is known to have anything
	// Released is asked before a pin that moved away is dropped here; nil: it
	// may be dropped at once.
	Released Released
	// Needed reports which of some CIDs, all removed from the pinset, must stay pinned in the node
	// for now, because incomplete pins may link to them; nil: none.
	Needed func(ctx context.Context, cids []cid.Cid) []bool
	Held   func() int64 // bytes of blocks that have come and are not written yet; nil: nobody knows
	Strays Strays       // nil: they are not looked for, and what the pinset never asked for stays
	// Current returns when the pinset contains all that was acknowledged before. It is
	// asked before strays are looked for.
	Current func(context.Context) error
	// MayUnpin is called before each batch of unpins. Its error fails them, and they are
	// retried later. nil: it is always allowed.
	MayUnpin func(context.Context) error
	FS       vfs.FS // nil: the real one
	Dir      string // of the status store
	Logger   *slog.Logger
	Events   Events
	Wall     func() time.Time // the machine's clock, which may jump; nil: time.Now
}

func (d *Deps) setDefaults() {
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
