package proving

import (
	"context"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
)

// caching is a node that stores the blocks it gets from other nodes, as Kubo does.
type caching struct{ *member }

func (c caching) Block(ctx context.Context, id cid.Cid) ([]byte, error) {
	data, err := c.member.Block(ctx, id)
	if err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.blocks[id] = data
	}
	return data, err
}

// lostAt makes the first peer one that has lost its blocks and still reports the pin as pinned.
func lostAt(w *world) *member {
	m := w.members[0]
	m.deps.Node = caching{m}
	m.set(map[cid.Cid][]byte{})
	return m
}

// The peer that collects a proof cannot pass with the blocks that it fetched for the report.
func TestOwnProofUsesNoFetchedBlocks(t *testing.T) {
	w := newWorld(t)
	a := lostAt(w)
	proven := w.prove(a)
	if !strings.Contains(proven[0].Error, "is missing") || proven[1].Error+proven[2].Error != "" {
		t.Errorf("only the first peer has lost the block: %+v", proven)
	}
	if a.recovered != 1 {
		t.Errorf("the pin was checked %d times, want 1", a.recovered)
	}
}

// A peer that challenges another and misses a sampled block itself repairs its own copy.
func TestChallengerRepairsOwnCopy(t *testing.T) {
	w := newWorld(t)
	a := lostAt(w)
	if err := a.round(t.Context()); err != nil {
		t.Fatal(err)
	}
	if a.recovered != 1 {
		t.Errorf("the pin was checked %d times, want 1", a.recovered)
	}
}
