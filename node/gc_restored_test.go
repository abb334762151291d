package node

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// allocatedPins is a pinset for nodeseam.Cluster.Allocated.
type allocatedPins struct {
	mu   sync.Mutex // the node lists the pins as soon as it has started
	pins []api.Pin
	err  error

	index  uint64
	hidden cid.Cid // a diverged pinset lacks this pin
}

func (a *allocatedPins) fail(err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.err = err
}

func (a *allocatedPins) remove(c cid.Cid) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.pins = slices.DeleteFunc(a.pins, func(pin api.Pin) bool { return pin.Cid.Cid == c })
}

func (a *allocatedPins) add(c cid.Cid) api.Pin {
	pin := dataPin(c)
	pin.Timestamp = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC) // the peer's clock is behind
	a.mu.Lock()
	defer a.mu.Unlock()
	a.index++
	pin.Revision = a.index
	a.pins = append(a.pins, pin)
	return pin
}

func (a *allocatedPins) list(_ context.Context, visit func(api.Pin) bool) (uint64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, pin := range a.pins {
		if a.err != nil || pin.Cid.Cid != a.hidden && !visit(pin) {
			break
		}
	}
	return a.index, a.err
}

// pinFile adds and pins a file whose root is in the database, and whose leaves are in a pack.
func (a *allocatedPins) pinFile(t *testing.T, n *Node) (root blocks.Block) {
	t.Helper()
	pin := a.add(add(t, n, random(t, 4<<16), "pin=false&raw-leaves=true&chunker=size-65536"))
	root, err := n.ops.open.read(t.Context(), pin.Cid.Cid)
	if err = errors.Join(err, n.Pin(t.Context(), []api.Pin{pin})); err != nil {
		t.Fatal(err)
	}
	return root
}

func (a *allocatedPins) expectComplete(t *testing.T, n *Node) {
	t.Helper()
	for _, pin := range a.pins {
		if complete, missing, err := n.Complete(t.Context(), pin); !complete {
			t.Errorf("%s lacks %s, %v", pin.Cid, missing, err)
		}
	}
}

func expectGCWaits(t *testing.T, n *Node, why string) {
	t.Helper()
	if err := n.GC(t.Context(), nil); err == nil || !strings.Contains(err.Error(), why) {
		t.Errorf("GC ends with %v, want it to wait for %s", err, why)
	}
	if found := n.Conditions(); len(found) != 1 || found[0].Name != api.AlertDamage || !strings.Contains(found[0].Remedy, "damaged-") {
		t.Errorf("the conditions are %+v", found)
	}
}

func expectGCRuns(t *testing.T, n *Node) {
	t.Helper()
	if err := n.GC(t.Context(), nil); err != nil || len(n.Conditions()) > 0 {
		t.Errorf("GC ends with %v, and the conditions are %+v", err, n.Conditions())
	}
}

// GC removes nothing while the database is not mounted, so the pins are complete once it is back. (INV-KEPT)
func TestGCWithUnmountedDatabase(t *testing.T) {
	c, pinset := testConfig(t), new(allocatedPins)
	c.Cluster.Allocated = pinset.list
	n, stop := startStoppable(t, c)
	for range 5 {
		pinset.pinFile(t, n)
	}
	stop()
	database := filepath.Join(c.Dir, "pebbleds")
	bringBack := takeAway(t, database)
	if err := os.Mkdir(database, 0o700); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		n, stop = startStoppable(t, c)
		expectGCWaits(t, n, pinset.pins[0].Cid.String())
		stop()
	}
	if err := os.RemoveAll(database); err != nil {
		t.Fatal(err)
	}
	bringBack()
	n = start(t, c)
	expectGCRuns(t, n)
	pinset.expectComplete(t, n)
}

// After the database has gone back, GC waits for a confirmed pinset and the missing pins, or for the operator.
func TestGCWithOlderDatabase(t *testing.T) {
	for _, end := range []string{"pinned", "unpinned", "restarted", "operator"} {
		t.Run(end, func(t *testing.T) {
			ctx, c, pinset := testContext(t), testConfig(t), new(allocatedPins)
			if c.Cluster.Allocated = pinset.list; end == "pinned" {
				c.Disks = []string{t.TempDir()}
			}
			n, stop := startStoppable(t, c)
			pinset.pinFile(t, n)
			id := n.ops.open.repoID
			stop()
			database, older := filepath.Join(c.Dir, "pebbleds"), t.TempDir()
			if err := os.CopyFS(older, os.DirFS(database)); err != nil {
				t.Fatal(err)
			}
			n, stop = startStoppable(t, c)
			root := pinset.pinFile(t, n)
			stop()
			if err := errors.Join(os.RemoveAll(database), os.CopyFS(database, os.DirFS(older))); err != nil {
				t.Fatal(err)
			}
			if n, stop = startStoppable(t, c); n.ops.open.repoID == id {
				t.Error("the repository has the same ID")
			}
			pinset.fail(errors.New("no leader"))
			expectGCWaits(t, n, "no leader")
			pinset.fail(nil)
			expectGCWaits(t, n, root.Cid().String())
			absent := pinset.add(rawBlock(t, []byte("a later pin of absent content")).Cid())
			if end == "restarted" {
				stop()
				n = start(t, c)
				expectGCWaits(t, n, root.Cid().String())
			}
			var err error
			switch end {
			case "pinned":
				err = errors.Join(n.PutBlocks(ctx, []blocks.Block{root}), n.Pin(ctx, pinset.pins[1:2]))
			case "operator":
				err = os.RemoveAll(asideDir(t, c.Dir))
				fallthrough
			default:
				pinset.remove(root.Cid())
			}
			if err != nil {
				t.Fatal(err)
			}
			expectGCRuns(t, n)
			pinset.remove(absent.Cid.Cid)
			pinset.expectComplete(t, n)
		})
	}
}

// The first listing may be that of a pinset that differs from the cluster's, which a restart replaces. (INV-KEPT)
func TestGCWaitsForPinsThatTheFirstListingLacked(t *testing.T) {
	c, pinset := testConfig(t), new(allocatedPins)
	c.Cluster.Allocated = pinset.list
	n, stop := startStoppable(t, c)
	listed, hidden := pinset.pinFile(t, n).Cid(), pinset.pinFile(t, n).Cid()
	stop()
	database := filepath.Join(c.Dir, "pebbleds")
	if err := errors.Join(os.RemoveAll(database), os.Mkdir(database, 0o700)); err != nil {
		t.Fatal(err)
	}
	pinset.hidden = hidden
	n, stop = startStoppable(t, c)
	expectGCWaits(t, n, listed.String())
	stop()
	pinset.hidden = cid.Undef
	pinset.remove(listed)
	expectGCWaits(t, start(t, c), hidden.String())
}
