package remote

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

const (
	// surveyShare bounds what surveys cost the node: after each it has peace for so many
	// times as long as that took.
	surveyShare = 20
	// surveyTells is how many surveys tell of a pin that is gone. The node may be away when
	// somebody looks at it for the first time.
	surveyTells = 3
)

// survey looks again and again whether the node still has the cluster's pins. Its users can
// remove them, and take one over when they pin the same CID: then it has their name, and
// goes when they let go of it. A cluster in the node's place can lose the blocks of a pin
// and keep that.
type survey struct {
	*link
	changed chan struct{} // has room for one

	mu     sync.Mutex
	round  uint32
	seen   map[cid.Cid]uint32 // what our pins lead to, and the last round in which it was there
	gone   map[cid.Cid]bool   // not told yet
	broken map[cid.Cid]bool   // for each pin of a cluster, whether too few of its peers had all blocks
	whole  map[cid.Cid]bool   // those that were made since it was asked; nil: it has answered

	turn  chan struct{} // held by who asks a cluster for its broken pins
	until time.Time     // so long that answer is good enough
}

// Damaged are the CIDs of pins that have turned out to be gone since it was last called,
// also of those that the cluster has unpinned itself. What is damaged on the disk is the
// node's to find; see Lacks.
func (s *survey) Damaged() []cid.Cid {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer clear(s.gone)
	return slices.Collect(maps.Keys(s.gone))
}

// DamageFound receives when there are some.
func (s *survey) DamageFound() <-chan struct{} { return s.changed }

// note adds a pin that was just made.
func (s *survey) note(c cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen[c] = s.round
}

// made notes that the node has all blocks of a root now, whatever a cluster said before.
func (s *survey) made(root cid.Cid) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.broken != nil {
		s.broken[root] = false
	}
	if s.whole != nil {
		s.whole[root] = true
	}
}

// run repeats the survey until ctx ends.
func (s *survey) run(ctx context.Context) {
	for {
		begun := time.Now()
		if err := s.compare(ctx); err != nil && ctx.Err() == nil {
			s.logger.Debug("the IPFS node does not tell which pins it has", "err", err)
		}
		if gclock.Sleep(ctx, max(s.config.SurveyEvery, surveyShare*time.Since(begun))) != nil {
			return
		}
	}
}

// compare goes through the node's pins once.
func (s *survey) compare(ctx context.Context) error {
	s.mu.Lock()
	s.round++
	round := s.round
	s.mu.Unlock()
	// This list is streamed to save the node's memory. If it is truncated, the pins that are left
	// out are only checked one by one.
	err := each(ctx, &s.client, "pin/ls", nil, options{"type": "recursive", "name": nameOurs, "names": true, "stream": true}, func(pin struct{ Cid, Name string }) error {
		root, err := s.listedCid(pin.Cid)
		if err != nil || pin.Name != nameOurs {
			return err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.seen[target(root)] = round
		return nil
	})
	cluster := s.road.cluster.Load()
	if err == nil && cluster {
		err = s.verify(ctx)
	}
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for c, last := range s.seen {
		if last < round {
			s.gone[c] = true
		}
		if round-last >= surveyTells {
			delete(s.seen, c)
		}
	}
	for root, broken := range s.broken {
		if c := target(root); broken && cluster && s.seen[c] == round {
			s.gone[c] = true
		}
	}
	if len(s.gone) > 0 {
		select {
		case s.changed <- struct{}{}:
		default:
		}
	}
	return nil
}

// target is what a root of ours leads to: itself, or what it lies beside.
func target(root cid.Cid) cid.Cid {
	if root.Type() != cid.DagProtobuf || root.Prefix().MhType != 0 {
		return root
	}
	node, err := merkledag.DecodeProtobuf(inlinecid.Block(root))
	if err != nil || len(node.Links()) != 1 {
		return root
	}
	return node.Links()[0].Cid
}

// isBroken says whether too few peers of a cluster have all blocks of a root. The
// cluster's list has no final record, so a root that is not in it is an error.
func (s *survey) isBroken(ctx context.Context, root cid.Cid) (bool, error) {
	if err := s.verify(ctx); err != nil {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	broken, listed := s.broken[root]
	if !listed {
		return false, api.Errorf(api.CodeUnavailable, "%s: its answer to 'pin/verify' does not list %s, and may be truncated", s.name, root)
	}
	return broken, nil
}

// verify asks a cluster which of its pins are broken: for all at once, and not again at once, as there may
// be many.
func (s *survey) verify(ctx context.Context) error {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-s.turn }()
	begun := time.Now()
	if begun.Before(s.until) {
		return nil
	}
	s.mu.Lock()
	s.whole = map[cid.Cid]bool{}
	s.mu.Unlock()
	found := map[cid.Cid]bool{}
	err := each(ctx, &s.client, "pin/verify", nil, options{"verbose": true}, func(out struct {
		Cid      string
		Ok       bool
		BadNodes []struct{ Err string }
	}) error {
		for _, bad := range out.BadNodes {
			if strings.HasPrefix(bad.Err, api.StatusClusterError.String()) {
				out.Ok = true // it may have all blocks, and does not say
			}
		}
		c, err := cid.Decode(out.Cid)
		if err != nil {
			return api.Errorf(api.CodeUnavailable, "%s verifies a pin of %q: %w", s.name, out.Cid, err)
		}
		found[c] = !out.Ok
		return nil
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := s.whole
	s.whole = nil
	if err != nil {
		return err
	}
	for root := range whole {
		found[root] = false
	}
	s.broken, s.until = found, time.Now().Add(surveyShare*time.Since(begun))
	return nil
}
