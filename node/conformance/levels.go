package conformance

import (
	"slices"
	"strings"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func levels(e *env, c cid.Cid, depth int) api.Pin {
	mode, err := api.ModeOfDepth(depth)
	e.ok(err)
	return api.Pin{Cid: api.NewCid(c), PinOptions: api.PinOptions{Mode: mode}}
}

// has returns how many of the blocks the node has.
func (e *env) has(a *instance, all []blocks.Block) (count int) {
	cids := make([]cid.Cid, len(all))
	for i, b := range all {
		cids[i] = b.Cid()
	}
	has, err := a.Node.(contract.Lineage).Has(e.Context(), cids)
	e.ok(err)
	return len(slices.DeleteFunc(has, func(one bool) bool { return !one }))
}

func (e *env) keeps(a *instance, all []blocks.Block, want int) {
	e.Helper()
	if got := e.has(a, all); got != want {
		e.Errorf("%d blocks are kept; want %d", got, want)
	}
}

func fetchLevels(e *env) {
	a, b := e.startPair(Options{})
	const width = 4
	root, all := tree("some levels", width)
	e.ok(a.PutBlocks(e.Context(), all))
	for depth, want := range []int{1, 1 + width, 1 + width + width*width} {
		pin := levels(e, root, depth)
		var reported uint64
		e.ok(b.Fetch(e.Context(), pin, a.holder(), func(blocks, _ uint64) { reported = blocks }, nil))
		if got := e.has(b, all); got != want || int(reported) != want {
			e.Errorf("depth %d: %d blocks fetched and %d reported; want %d", depth, got, reported, want)
		}
		e.complete(b, pin, true)
		e.complete(b, levels(e, root, depth+1), depth == 2) // the tree has no more levels
	}
}

// pinLevels changes a pin between all modes, with restarts in between.
func pinLevels(e *env) {
	const width = 3
	root, all := tree("levels", width)
	keeps := map[int]int{-1: len(all), 0: 1, 1: 1 + width, 2: len(all), 5: len(all)}
	store := e.newStore(e.T)
	a := e.startOn(store, Options{})
	for _, path := range []string{"recursive 0 1 2 1 0 recursive", "1 recursive 2 0 2 recursive 1 5 recursive 0",
		"1 1 0 recursive recursive 1"} {
		for i, step := range strings.Fields(path) {
			depth := int(step[0] - '0')
			if step == "recursive" {
				depth = -1
			}
			e.ok(a.PutBlocks(e.Context(), all))
			e.ok(a.Pin(e.Context(), []api.Pin{levels(e, root, depth)}))
			if i%2 == 0 {
				a.stop()
				a = e.startOn(store, Options{})
			}
			e.pinned(a, root, true)
			e.collect(a)
			if got := e.has(a, all); got != keeps[depth] {
				e.Errorf("%q, step %d: %d blocks are kept, want %d", path, i, got, keeps[depth])
			}
			e.complete(a, levels(e, root, depth), true)
		}
		e.ok(a.Unpin(e.Context(), []cid.Cid{root}))
		e.pinned(a, root, false)
		e.collect(a)
		if got := e.has(a, all); got != 0 {
			e.Errorf("%q: %d blocks are left", path, got)
		}
	}
	// The last pin of a CID in a batch wins.
	e.ok(a.PutBlocks(e.Context(), all))
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(root), levels(e, root, 1), recursive(root)}))
	e.collect(a)
	e.complete(a, recursive(root), true)
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(root), levels(e, root, 1)}))
	e.collect(a)
	e.pinned(a, root, true)
	e.keeps(a, all, 1+width)
}

// pinShortestPath tests a block that is reached first by a long path and then by a short one.
func pinShortestPath(e *env) {
	last, beyond := raw("lowest: last"), raw("lowest: beyond")
	below := inner("below", last.Cid())
	shared := inner("shared", below.Cid())
	long := inner("long", inner("longer", shared.Cid()).Cid())
	root := inner("root", long.Cid(), shared.Cid(), inner("other", shared.Cid()).Cid())
	whole := inner("whole", inner("much", inner("more", beyond.Cid()).Cid()).Cid())
	all := []blocks.Block{root, long, inner("longer", shared.Cid()), inner("other", shared.Cid()), shared, below, last,
		whole, inner("much", inner("more", beyond.Cid()).Cid()), inner("more", beyond.Cid()), beyond}
	a, b := e.startPair(Options{})
	e.ok(a.PutBlocks(e.Context(), all))
	pin := levels(e, root.Cid(), 3) // last is three links below the root through shared
	e.ok(b.Fetch(e.Context(), pin, a.holder(), nil, nil))
	e.ok(b.Pin(e.Context(), []api.Pin{pin}))
	e.collect(b)
	e.keeps(b, all, 7)
	e.complete(b, recursive(root.Cid()), true)
	below3 := map[cid.Cid]bool{}
	for _, depth := range []int{1, 3, -1} { // a deeper pin must revisit the blocks of a shallower one
		e.ok(b.Below(e.Context(), func(yield func(api.Pin, error) bool) {
			_ = yield(levels(e, root.Cid(), 0), nil) && yield(levels(e, root.Cid(), depth), nil)
		}, func(_, c cid.Cid) bool {
			below3[c] = true
			return true
		}))
		if want := map[int]int{1: 3, 3: 6, -1: 6}[depth]; len(below3) != want {
			e.Errorf("%d levels: %d blocks are below the root, want %d", depth, len(below3), want)
		}
	}
	// A shallower pin does not shorten a deeper one, in either order.
	e.ok(a.Pin(e.Context(), []api.Pin{levels(e, root.Cid(), 1), levels(e, shared.Cid(), 1), levels(e, whole.Cid(), 2),
		levels(e, inner("more", beyond.Cid()).Cid(), 1)}))
	e.collect(a)
	e.keeps(a, all, len(all)-2) // all but longer and last
}

func pinLevelsOfUser(e *env) {
	for _, user := range []api.PinMode{api.ModeRecursive, api.ModeDirect} {
		const width = 3
		root, all := tree("levels of two", width)
		a := e.start(Options{})
		ours := levels(e, root, 1)
		e.ok(a.PutBlocks(e.Context(), all))
		a.store.PinByUser(e.T, a.Node, root, user)
		e.pinned(a, root, false)
		e.ok(a.Pin(e.Context(), []api.Pin{ours}))
		e.pinned(a, root, true)
		e.collect(a)
		e.complete(a, ours, true)
		e.complete(a, recursive(root), user == api.ModeRecursive)
		if got := a.store.PinnedByUser(e.T, a.Node, root); got != user {
			e.Errorf("the user's %s pin is %q after the cluster pinned the CID", user, got)
		}
		if dropped, err := a.DropUserPins(e.Context(), []cid.Cid{root}); err != nil || dropped != 1 {
			e.Errorf("%d pins of the user were dropped, %v", dropped, err)
		}
		e.pinned(a, root, true)
		e.collect(a)
		e.keeps(a, all, 1+width)
		a.store.PinByUser(e.T, a.Node, root, api.ModeDirect)
		e.ok(a.Unpin(e.Context(), []cid.Cid{root}))
		e.pinned(a, root, false)
		e.collect(a)
		if got := a.store.PinnedByUser(e.T, a.Node, root); got != api.ModeDirect || e.has(a, all) != 1 {
			e.Errorf("after the cluster's unpin the user's pin is %q and %d blocks remain", got, e.has(a, all))
		}
		a.stop()
	}
}
