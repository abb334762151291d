package survival

import (
	"context"
	"fmt"
	"iter"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/relocate"
	"github.com/holdfast-ipfs/holdfast/cluster/peers"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	checkInterval = time.Second
	// idleInterval is the time between two counts while no change is noticed. Free space, for one, is not watched.
	idleInterval = 5 * time.Minute
)

// Pins computes where pins should be placed. See leading.Pins.
type Pins interface {
	Consider() func(api.Pin) (allocator.Decision, error)
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
}

// Statuses lists the pins of one peer.
type Statuses interface {
	StatusesAt(ctx context.Context, member peer.ID, q api.StatusQuery) iter.Seq2[api.PinInfo, error]
}

// Survey tracks what the cluster would survive. The caller sets all exported fields.
type Survey struct {
	Defaults  api.Policy
	Factors   factors.Source // if not nil, it replaces the factors of Defaults
	Voters    Voters
	State     *state.Pinset
	Pins      Pins
	Peers     *peers.Peers
	Statuses  Statuses
	Relocator *relocate.Relocator

	leads atomic.Bool
	last  atomic.Pointer[count]
}

// Run counts the pins that depend on each zone, until ctx ends. After a change of the pinset or of the peers' work,
// it first pauses for at least as long as the last scan took. A cluster in one failure domain is not scanned.
func (s *Survey) Run(ctx context.Context) {
	s.leads.Store(true)
	defer s.leads.Store(false)
	defer s.last.Store(nil)
	var counted string
	var ended time.Time
	worker.Every(ctx, checkInterval, func(ctx context.Context) error {
		m := s.members()
		if len(m.zones) == 0 {
			s.last.Store(nil)
			return nil
		}
		inputs := fmt.Sprint(s.State.Applied(), m.activity())
		if last, age := s.last.Load(), time.Since(ended); last != nil && last.topology == m.topology() &&
			(age < last.pause || age < idleInterval && inputs == counted && len(last.unlisted) == 0) {
			return nil
		}
		found, err := s.countPins(ctx, m)
		if err != nil {
			return fmt.Errorf("count the pins that depend on one zone: %w", err)
		}
		s.last.Store(found)
		counted, ended = inputs, time.Now()
		return nil
	})
}

// Misplaced reports whether the last count found a pin that can be spread better.
func (s *Survey) Misplaced() bool {
	last := s.last.Load()
	return last != nil && last.misplaced
}
