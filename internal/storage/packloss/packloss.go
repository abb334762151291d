package packloss

import (
	"context"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// State describes the loss whose pins are not all known yet. It is zero if there is none.
type State struct {
	// Epoch changes whenever more blocks may be absent. A pin that had all its blocks in an epoch keeps
	// them until that ends. It is valid only within one process.
	Epoch uint64
	// ID names the set of missing packs, also across restarts. It is empty while a search would be
	// premature, because a stalled disk may still return or the packs have yet to be compared.
	ID string
}

// Open reports whether a pin that is recorded as pinned may lack blocks.
func (s State) Open() bool { return s.Epoch != 0 }

// Pace receives the number of blocks looked up since its last call, and may block.
type Pace = func(ctx context.Context, blocks int) error

// Source is a node that can lose packs.
type Source interface {
	// Loss returns the current state without disk access.
	Loss() State
	// Unchecked returns the current epoch while packs may be missing unnoticed, as after a start, and otherwise 0.
	// Complete then examines the files that it needs. Call it before Loss, which has the result of the check.
	Unchecked() (epoch uint64)
	// LossChanged receives when a state gets its ID, or ends without a search. It is for one receiver.
	LossChanged() <-chan struct{}
	// CopiesFound receives after lost blocks were found in other packs. It is for one receiver.
	CopiesFound() <-chan struct{}
	// Complete reports whether all blocks of a pin are stored. It reads only those that have links, and
	// records nothing about absent ones. pace may be nil.
	Complete(ctx context.Context, root cid.Cid, mode api.PinMode, pace Pace) (bool, error)
	// Sync makes the blocks that Complete has found durable, unless the epoch ends meanwhile.
	Sync(context.Context) error
	// Repaired reports whether every block of the loss is known to be stored again or unneeded.
	Repaired() bool
	// Searched ends a state, if it is still the current one. All incomplete pins must be durably queued.
	Searched(State)
	// Corrupt returns those of the node's damaged blocks that were not lost with a pack.
	Corrupt() []cid.Cid
}

// AlertSubject is the subject of the alert api.AlertPinsLost while a peer's State is open.
const AlertSubject = "search"

// Probe returns the query for a peer's pins that are incomplete but not queued. A tracker queues each one that it
// finds, so the result is empty. The query fails while there may be more: the peer's list of unfinished pins
// then says nothing about its other pins. Peers of every release accept it. Its cursor tells it from
// the queries of users, which must not fail.
func Probe() api.StatusQuery {
	return api.StatusQuery{Filter: api.StatusUnexpectedlyUnpinned, After: probeCursor()}
}

func probeCursor() api.Cid { return api.NewCid(cid.NewCidV1(cid.Raw, []byte("\x00\x08packloss"))) }

// IsProbe reports whether q asks what Probe does.
func IsProbe(q api.StatusQuery) bool {
	return q.Filter == api.StatusUnexpectedlyUnpinned && q.After == probeCursor()
}
