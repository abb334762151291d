package peerfetch

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/verifcid"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
)

const (
	// hedgeDelay is how long a block may take before the next gateway is asked as well.
	hedgeDelay = 2 * time.Second
	// refusedBlocks is how many final refusals of each gateway a fetch remembers.
	refusedBlocks = 4096
)

// gatewayBlocks requests single blocks for one fetch, and records what each gateway answered. It is safe for
// concurrent use.
type gatewayBlocks struct {
	all       *Gateways
	namespace string
	running   sync.WaitGroup

	mu      sync.Mutex
	answers map[*gateway]*answers
}

type answers struct {
	failure *gatewayError // the latest, or nil
	block   cid.Cid       // that it concerns
	refused dag.Recent

	// These are not shared between fetches, because a CAR can fail for a block that the gateway lacks.
	carFailures int
	noCARUntil  time.Time
}

// blockRequest is the search for one block among the gateways.
type blockRequest struct {
	cancel context.CancelFunc
	done   chan struct{}
	// These are valid after done.
	block blocks.Block // nil if no gateway sent it
	from  *gateway
}

// start asks all gateways but except, which may be nil. The request outlives ctx and must be cancelled.
func (s *gatewayBlocks) start(ctx context.Context, c cid.Cid, except *gateway) *blockRequest {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	request := &blockRequest{cancel: cancel, done: make(chan struct{})}
	candidates := slices.DeleteFunc(s.candidates(c), func(g *gateway) bool { return g == except })
	s.running.Go(func() {
		defer close(request.done)
		defer cancel()
		request.block, request.from = s.race(ctx, c, candidates)
	})
	return request
}

// candidates returns the gateways that have not refused a block, best first.
func (s *gatewayBlocks) candidates(c cid.Cid) []*gateway {
	ranked := s.all.ranked()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(ranked, func(g *gateway) bool { return s.answers[g] != nil && s.answers[g].refused.Has(c) })
}

// race asks the next candidate whenever one fails or hedgeDelay passes, and returns the first block.
func (s *gatewayBlocks) race(ctx context.Context, c cid.Cid, candidates []*gateway) (blocks.Block, *gateway) {
	type result struct {
		block blocks.Block
		index int
	}
	results := make(chan result, len(candidates))
	for asked, failed := 0, 0; failed < len(candidates) && ctx.Err() == nil; {
		var late <-chan time.Time
		if i := asked; i < len(candidates) {
			s.running.Go(func() { results <- result{s.ask(ctx, candidates[i], c), i} })
			asked, late = i+1, time.After(hedgeDelay)
		}
		select {
		case r := <-results:
			if r.block == nil {
				failed++
				continue
			}
			for i, g := range candidates[:r.index+1] {
				g.setDemoted(i < r.index)
			}
			return r.block, candidates[r.index]
		case <-late:
		}
	}
	return nil, nil
}

func secureHash(c cid.Cid) bool { return verifcid.ValidateCid(verifcid.DefaultAllowlist, c) == nil }

// ask returns a verified block, or nil.
func (s *gatewayBlocks) ask(ctx context.Context, g *gateway, c cid.Cid) blocks.Block {
	if !secureHash(c) {
		s.record(g, c, errWeakHash)
		return nil
	}
	s.record(g, c, errWaiting)
	b, err := g.block(ctx, s.namespace, c)
	if err == nil {
		s.record(g, c, nil)
	} else if ctx.Err() == nil {
		s.record(g, c, describe(err))
		s.all.warn(g, describe(err))
	}
	return b
}

// record notes the state of a request. A failure is kept until another follows, or until its block arrives.
func (s *gatewayBlocks) record(g *gateway, c cid.Cid, failure *gatewayError) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.answersOf(g)
	if failure == nil && c != a.block || failure == errWaiting && a.failure != nil {
		return
	}
	if a.failure, a.block = failure, c; failure != nil && failure.final {
		a.refused.Visit(c)
	}
}

// answersOf requires s.mu.
func (s *gatewayBlocks) answersOf(g *gateway) *answers {
	if s.answers == nil {
		s.answers = map[*gateway]*answers{}
	}
	if s.answers[g] == nil {
		s.answers[g] = &answers{refused: dag.Recent{Limit: refusedBlocks}}
	}
	return s.answers[g]
}

func (s *gatewayBlocks) servesCARs(g *gateway) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !time.Now().Before(s.answersOf(g).noCARUntil)
}

// recordCAR records whether a request for a CAR returned any block.
func (s *gatewayBlocks) recordCAR(g *gateway, worked bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.answersOf(g)
	if a.carFailures++; worked {
		a.carFailures = 0
	} else if a.carFailures >= maxCARFailures {
		a.noCARUntil = time.Now().Add(gatewayBackoff)
	}
}

func (s *gatewayBlocks) problems() string {
	listed := s.all.listed()
	s.mu.Lock()
	defer s.mu.Unlock()
	var texts []string
	for i, g := range listed {
		if s.answers[g] == nil {
			continue
		}
		failure := s.answers[g].failure
		if pause := g.paused(); pause != nil && (failure == nil || !failure.final) {
			failure = pause
		}
		if failure != nil {
			texts = append(texts, fmt.Sprintf("source gateway %d %s", i+1, failure.text))
		}
	}
	return strings.Join(texts, "; ")
}
