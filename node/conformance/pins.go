package conformance

import (
	"context"
	"slices"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func pinsSurvive(e *env) {
	store := e.newStore(e.T)
	a := e.startOn(store, Options{})
	root, all := tree("kept", 5)
	one := raw("one block")
	e.ok(a.PutBlocks(e.Context(), append(all, one)))
	e.ok(a.Sync(e.Context()))
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(root), direct(one.Cid())}))
	id := a.ID()
	a.stop()
	a = e.startOn(store, Options{})
	if a.ID() != id {
		e.Errorf("identity changed from %s to %s", id, a.ID())
	}
	e.pinned(a, root, true)
	e.pinned(a, one.Cid(), true)
	e.complete(a, recursive(root), true)
	e.ok(a.Unpin(e.Context(), []cid.Cid{root}))
	a.stop()
	a = e.startOn(store, Options{})
	e.pinned(a, root, false)
	e.pinned(a, one.Cid(), true)
	e.collect(a)
	e.complete(a, direct(one.Cid()), true)
	e.complete(a, recursive(root), false)
}

func pinIdempotent(e *env) {
	a := e.start(Options{})
	b := raw("again")
	e.ok(a.PutBlocks(e.Context(), []blocks.Block{b}))
	e.ok(a.Unpin(e.Context(), []cid.Cid{b.Cid()})) // not pinned: no error
	for range 2 {
		e.ok(a.Pin(e.Context(), []api.Pin{recursive(b.Cid()), recursive(b.Cid())}))
		e.pinned(a, b.Cid(), true)
	}
	for range 2 {
		e.ok(a.Unpin(e.Context(), []cid.Cid{b.Cid(), b.Cid()}))
		e.pinned(a, b.Cid(), false)
	}
	e.ok(a.Pin(e.Context(), nil))
	e.ok(a.Unpin(e.Context(), nil))
}

func pinChangesMode(e *env) {
	a := e.start(Options{})
	root, all := tree("modes", 2)
	e.ok(a.PutBlocks(e.Context(), all))
	e.ok(a.Pin(e.Context(), []api.Pin{direct(root)}))
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(root)}))
	e.pinned(a, root, true)
	e.collects(a, 0)
	e.ok(a.Pin(e.Context(), []api.Pin{direct(root)}))
	e.pinned(a, root, true)
	e.collects(a, len(all)-1)
	e.complete(a, direct(root), true)
}

// pinOutlivesFailure tests that a direct pin stays when its change to recursive fails.
func pinOutlivesFailure(e *env) {
	a, b := e.startPair(shortStall())
	root, all := tree("outlives", 3)
	last := len(all) - 1
	e.ok(a.PutBlocks(e.Context(), all[:last]))
	e.ok(b.Fetch(e.Context(), direct(root), a.holder(), nil, nil))
	e.ok(b.Pin(e.Context(), []api.Pin{direct(root)}))
	e.reason(b.Fetch(e.Context(), recursive(root), a.holder(), nil, nil), api.ReasonNoProgress)
	e.pinned(b, root, true)
	e.collects(b, last-1)
	e.pinned(b, root, true)
	e.complete(b, direct(root), true)
	// It can still become recursive.
	e.ok(a.PutBlocks(e.Context(), all[last:]))
	e.ok(b.Fetch(e.Context(), recursive(root), a.holder(), nil, nil))
	e.ok(b.Pin(e.Context(), []api.Pin{recursive(root)}))
	e.collects(b, 0)
	e.complete(b, recursive(root), true)
}

func userPins(e *env) {
	for _, user := range []api.PinMode{api.ModeRecursive, api.ModeDirect} {
		for _, ours := range []func(cid.Cid) api.Pin{recursive, direct} {
			a := e.start(Options{})
			root, all := tree("shared", 2)
			e.ok(a.PutBlocks(e.Context(), all))
			a.store.PinByUser(e.T, a.Node, root, user)
			e.pinned(a, root, false) // a user pin does not count
			e.ok(a.Pin(e.Context(), []api.Pin{ours(root)}))
			e.pinned(a, root, true)
			e.collect(a)
			e.complete(a, ours(root), true)
			e.ok(a.Unpin(e.Context(), []cid.Cid{root}))
			e.pinned(a, root, false)
			if got := a.store.PinnedByUser(e.T, a.Node, root); got != user {
				e.Errorf("the user's %s pin is %q after the cluster pinned (%s) and unpinned the CID", user, got, ours(root).Mode)
			}
			e.collect(a)
			e.complete(a, api.Pin{Cid: api.NewCid(root), PinOptions: api.PinOptions{Mode: user}}, true)
			a.stop()
		}
	}
	// Removing the user's pin of the same CID does not affect the cluster's.
	a := e.start(Options{})
	root, all := tree("rests", 2)
	e.ok(a.PutBlocks(e.Context(), all))
	a.store.PinByUser(e.T, a.Node, root, api.ModeRecursive)
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(root)}))
	a.store.PinByUser(e.T, a.Node, root, "")
	e.collect(a)
	e.complete(a, recursive(root), true)
	// Unpin ignores a CID that only the user pinned.
	mine := raw("the user's")
	e.ok(a.PutBlocks(e.Context(), []blocks.Block{mine}))
	a.store.PinByUser(e.T, a.Node, mine.Cid(), api.ModeRecursive)
	e.ok(a.Unpin(e.Context(), []cid.Cid{mine.Cid()}))
	if got := a.store.PinnedByUser(e.T, a.Node, mine.Cid()); got != api.ModeRecursive {
		e.Errorf("the user's pin is %q after Unpin", got)
	}
}

// userPinsDropped drops a user pin with each mode of cluster pin on the same CID, and with none.
func userPinsDropped(e *env) {
	modeOf := func(a *instance, root cid.Cid) api.PinMode {
		for pin, err := range a.UserPins(e.Context()) {
			if e.ok(err); pin.Cid.Cid == root {
				return pin.Mode
			}
		}
		return ""
	}
	for _, user := range []api.PinMode{api.ModeRecursive, api.ModeDirect} {
		for name, ours := range map[string]func(cid.Cid) api.Pin{"recursive": recursive, "direct": direct, "none": nil} {
			a := e.start(Options{})
			root, all := tree("shared", 2)
			e.ok(a.PutBlocks(e.Context(), all))
			a.store.PinByUser(e.T, a.Node, root, user)
			if ours != nil {
				e.ok(a.Pin(e.Context(), []api.Pin{ours(root)}))
			}
			if got := modeOf(a, root); got != user {
				e.Errorf("with cluster pin %s, the user's %s pin is listed as %q", name, user, got)
			}
			for _, there := range []int{1, 0} { // idempotent
				dropped, err := a.DropUserPins(e.Context(), []cid.Cid{root})
				if e.ok(err); dropped != there {
					e.Errorf("%d pins were dropped, want %d", dropped, there)
				}
				if got := modeOf(a, root); got != "" {
					e.Errorf("the user's %s pin is still there", got)
				}
				e.pinned(a, root, ours != nil)
			}
			e.collect(a)
			if ours != nil {
				e.complete(a, ours(root), true)
				e.ok(a.Unpin(e.Context(), []cid.Cid{root}))
				e.collect(a)
			}
			if got := a.store.PinnedByUser(e.T, a.Node, root); got != "" {
				e.Errorf("the user's pin is back: %s", got)
			}
			e.complete(a, direct(root), false)
			a.stop()
		}
	}
}

// leftToUser converts a cluster pin into a user pin.
func leftToUser(e *env) {
	a := e.start(Options{})
	pins, can := a.Node.(contract.ClusterPinner)
	if !can {
		e.Fatal("the node does not implement ClusterPinner")
	}
	ours := func() (all []cid.Cid) {
		for c, err := range pins.ClusterPins(e.Context()) {
			e.ok(err)
			all = append(all, c)
		}
		return all
	}
	left, leftAll := tree("left", 2)
	kept, keptAll := tree("kept", 2)
	e.ok(a.PutBlocks(e.Context(), append(leftAll, keptAll...)))
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(left), recursive(kept)}))
	if all := ours(); len(all) != 2 || !slices.Contains(all, left) || !slices.Contains(all, kept) {
		e.Errorf("ClusterPins = %v", all)
	}
	for range 2 { // idempotent
		e.ok(pins.LeaveToUser(e.Context(), []cid.Cid{left}))
		if all := ours(); len(all) != 1 || all[0] != kept {
			e.Errorf("ClusterPins = %v; want %s", all, kept)
		}
		users := 0
		for pin, err := range a.UserPins(e.Context()) {
			if e.ok(err); pin.Cid.Cid == left && pin.Mode == api.ModeRecursive {
				users++
			}
		}
		if users != 1 {
			e.Errorf("the user has %d pins of the converted CID; want 1", users)
		}
	}
	e.ok(a.Unpin(e.Context(), []cid.Cid{left, kept}))
	e.collect(a)
	e.complete(a, recursive(left), true)
	e.complete(a, recursive(kept), false)
	dropped, err := a.DropUserPins(e.Context(), []cid.Cid{left})
	if e.ok(err); dropped != 1 {
		e.Errorf("%d pins were dropped", dropped)
	}
	e.collect(a)
	e.complete(a, recursive(left), false)
}

func gcRemoves(e *env) {
	a := e.start(Options{})
	kept, all := tree("kept", 4)
	_, garbage := tree("garbage", 4)
	e.ok(a.PutBlocks(e.Context(), append(all, garbage...)))
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(kept)}))
	before, err := a.RepoStat(e.Context())
	e.ok(err)
	e.collects(a, len(garbage))
	after, err := a.RepoStat(e.Context())
	e.ok(err)
	if before.NumObjects-after.NumObjects != uint64(len(garbage)) {
		e.Errorf("%d objects before, %d after", before.NumObjects, after.NumObjects)
	}
	e.complete(a, recursive(kept), true)
	for _, b := range garbage {
		e.complete(a, direct(b.Cid()), false)
	}
	e.ok(a.Unpin(e.Context(), []cid.Cid{kept}))
	e.collects(a, len(all))
	e.ok(a.GC(e.Context(), nil))
}

func gcKeepsFetch(e *env) {
	a, b := e.startPair(Options{StallTimeout: time.Hour})
	root, all := tree("in progress", 6)
	last := len(all) - 1
	e.ok(a.PutBlocks(e.Context(), all[:last]))
	partly, fetched := make(chan struct{}), make(chan error, 1)
	go func() {
		reported := false
		fetched <- b.Fetch(e.Context(), recursive(root), a.holder(), func(blocks, _ uint64) {
			if blocks == uint64(last) && !reported {
				reported = true
				close(partly)
			}
		}, nil)
	}()
	<-partly
	e.collects(b, 0) // GC must not wait for the fetch
	e.ok(a.PutBlocks(e.Context(), all[last:]))
	e.ok(<-fetched)
	e.complete(b, recursive(root), true)
}

func gcKeepsFetched(e *env) {
	a, b := e.startPair(Options{})
	root, all := tree("fetched", 3)
	e.ok(a.PutBlocks(e.Context(), all))
	e.ok(b.Fetch(e.Context(), recursive(root), a.holder(), nil, nil))
	e.collects(b, 0)
	e.ok(b.Pin(e.Context(), []api.Pin{recursive(root)}))
	e.complete(b, recursive(root), true)
	e.ok(b.Unpin(e.Context(), []cid.Cid{root}))
	e.collects(b, len(all))
}

// gcSparesAdds tests that the blocks of an add survive a concurrent GC, even if they were garbage before.
func gcSparesAdds(e *env) {
	a := e.start(Options{})
	root, all := tree("added", 3)
	e.ok(a.PutBlocks(e.Context(), all))
	release, err := a.Lease(e.Context())
	e.ok(err)
	e.ok(a.PutBlocks(e.Context(), all[:5]))
	collected := make(chan error, 1)
	go func() { collected <- a.GC(e.Context(), nil) }()
	e.ok(a.PutBlocks(e.Context(), all[5:])) // the add continues during GC
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(root)}))
	release()
	release() // idempotent
	e.ok(<-collected)
	e.complete(a, recursive(root), true)
}

func gcWaits(e *env) {
	a := e.start(Options{})
	root, all := tree("put", 3)
	e.ok(a.PutBlocks(e.Context(), all))
	release, err := a.HoldOff(e.Context())
	e.ok(err)
	collected := make(chan error, 1)
	go func() { collected <- a.GC(e.Context(), nil) }()
	e.ok(a.PutBlocks(e.Context(), all[5:]))
	select {
	case err := <-collected:
		e.Fatalf("GC did not wait: %v", err)
	default:
	}
	e.ok(a.Pin(e.Context(), []api.Pin{recursive(root)}))
	release()
	release() // idempotent
	e.ok(<-collected)
	e.complete(a, recursive(root), true)
	// A waiting GC ends with its context.
	e.ok(a.PutBlocks(e.Context(), []blocks.Block{raw("garbage")}))
	release, err = a.HoldOff(e.Context())
	e.ok(err)
	defer release()
	ctx, cancel := context.WithTimeout(e.Context(), 100*time.Millisecond)
	defer cancel()
	if err := a.GC(ctx, nil); err == nil {
		e.Fatal("GC ran despite HoldOff")
	}
	e.ok(a.PutBlocks(e.Context(), all)) // the cancelled GC blocks nothing
	second, err := a.HoldOff(e.Context())
	e.ok(err)
	second()
}

func gcKeepsWanted(e *env) {
	root, all := tree("wanted", 3)
	one := raw("one that is wanted")
	a := e.start(Options{Wanted: func(_ context.Context, keep func(api.Pin) bool) error {
		_ = keep(recursive(root)) && keep(direct(one.Cid()))
		return nil
	}})
	e.ok(a.PutBlocks(e.Context(), append(all[:len(all)-1:len(all)-1], one, raw("unwanted"))))
	e.collects(a, 1)
}

func resolve(e *env) {
	a := e.start(Options{})
	c := raw("resolved").Cid()
	got, err := a.Resolve(e.Context(), api.Path("/ipfs/"+c.String()))
	e.ok(err)
	if got != c {
		e.Errorf("%s resolves to %s", c, got)
	}
	for _, path := range []api.Path{"", "/", "/ipfs/", "/ipfs/nonsense", "nonsense", api.Path("/nonsense/" + c.String())} {
		_, err := a.Resolve(e.Context(), path)
		e.code(err, api.CodeInvalid)
	}
}

func badCids(e *env) {
	a := e.start(Options{})
	undefined := recursive(cid.Undef)
	e.code(a.Fetch(e.Context(), undefined, nil, nil, nil), api.CodeInvalid)
	e.code(a.Pin(e.Context(), []api.Pin{undefined}), api.CodeInvalid)
	e.code(a.Unpin(e.Context(), []cid.Cid{cid.Undef}), api.CodeInvalid)
	_, err := a.Pinned(e.Context(), cid.Undef)
	e.code(err, api.CodeInvalid)
	_, _, err = a.Complete(e.Context(), undefined)
	e.code(err, api.CodeInvalid)
}
