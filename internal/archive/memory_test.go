package archive

import (
	"runtime"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// liveHeap returns the reachable bytes. A test that calls it must not be parallel.
func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // pools are emptied in two cycles
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestIncompletePinsAreStreamed(t *testing.T) {
	const pins = 20_000
	c, a := newCluster(1), open(t, newMemory())
	for range pins {
		c.absent[c.pin(c.leaf(16), -1)] = api.CodeNotFound
	}
	snapshot := run(t, a, c)
	before, listed := liveHeap(), 0
	for pin, err := range a.Pins(t.Context(), snapshot, false) {
		if check(t, err); pin.Missing == nil || *pin.Missing != pin.Cid {
			t.Fatalf("got %+v", pin)
		}
		if listed++; listed == pins/2 {
			if grown := liveHeap() - before; grown > 1<<20 { // all pins would take 2 MB
				t.Errorf("the listing holds %d bytes", grown)
			}
		}
	}
	if listed != pins {
		t.Errorf("%d pins are listed", listed)
	}
}

// Claims on one root need not be adjacent in the export.
func TestIncompletePinsThatShareARoot(t *testing.T) {
	t.Parallel()
	c, a := newCluster(1), open(t, newMemory())
	lost := c.leaf(10)
	c.absent[lost] = api.CodeNotFound
	for _, depth := range []int{0, -1, -1, 1, 2, -1, 1} {
		c.pin(c.node(c.node(lost)), depth)
	}
	for pin, err := range a.Pins(t.Context(), run(t, a, c), false) {
		if check(t, err); (pin.Missing == nil) != (pin.MaxDepth == 0 || pin.MaxDepth == 1) {
			t.Errorf("got %+v", pin)
		}
	}
	wantSound(t, a)
}

// Each block of the chain is linked twice, so a walk ends only if it remembers them.
func TestWalkerTakesABitForEachBlock(t *testing.T) {
	t.Parallel()
	const links = 640
	c, a := newCluster(1), open(t, newMemory())
	a.limits.bytes = 1 << 20
	leaf := c.leaf(1)
	root := leaf
	for range links {
		root = c.node(root, leaf, root)
	}
	c.pin(root, -1)
	reader, err := a.Read(t.Context(), run(t, a, c))
	check(t, err)
	defer reader.Close()
	w := newWalker(reader.session.catalog)
	for _, most := range []int{3*links + 1, 4} {
		visits := 0
		missing, err := w.walk(t.Context(), Root{root, -1}, func(location) error { visits++; return nil })
		if check(t, err); missing.Defined() || visits > most || len(w.complete) > links/64+fetchers {
			t.Errorf("%d visits, %d words, missing block %v", visits, len(w.complete), missing)
		}
	}
}
