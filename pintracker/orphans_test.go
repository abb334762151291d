package pintracker

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/pintracker/internal/record"
)

// Orphan pins that moved are dropped once the new holders have them. Those that the pinset does not
// know become user pins.
func TestOrphanPins(t *testing.T) {
	for name, lose := range map[string]func(*rig){
		"the records are lost":       func(r *rig) { r.fs = vfs.NewCrashableMem() },
		"the repository was another": func(r *rig) { r.node.repoID = "a dead peer's" },
		"the repository is older":    func(*rig) {},
	} {
		bubble(t, func(t *testing.T, r *rig) {
			var released, current atomic.Bool
			r.released = func(context.Context, api.Pin) bool { return released.Load() }
			r.current = func(context.Context) error {
				if !current.Load() {
					return errors.New("no leader")
				}
				return nil
			}
			mine, moved, unknown, late := nthCid(1), nthCid(2), nthCid(3), nthCid(4)
			r.source.pin(mine, api.ModeRecursive, "", self)
			r.start()
			settle()
			r.stop()
			lose(r)
			for _, c := range [...]string{moved.KeyString(), unknown.KeyString(), late.KeyString()} {
				r.node.pins[c] = api.ModeRecursive
			}
			r.source.pin(moved, api.ModeRecursive, "", other)
			r.start()
			time.Sleep(time.Minute)
			if r.node.has(unknown) == "" || r.node.has(moved) == "" || r.node.has(late) == "" {
				t.Fatalf("%s: pins are gone before the pinset was current", name)
			}
			r.source.pin(late, api.ModeRecursive, "", self) // arrives with the log
			current.Store(true)
			time.Sleep(time.Minute)
			r.want(moved, api.StatusUnpinQueued)
			r.want(mine, api.StatusPinned)
			r.want(late, api.StatusPinned)
			if r.node.has(moved) == "" || r.node.has(unknown) != "" || len(r.node.left) != 1 || !r.node.left[unknown.KeyString()] {
				t.Errorf("%s: the node has %v, and its user %v", name, r.node.pins, r.node.left)
			}
			r.source.unpin(late)
			released.Store(true)
			time.Sleep(2 * record.PostponeDelay)
			if r.node.has(moved) != "" || r.node.has(late) != "" || r.node.has(mine) == "" || len(r.node.left) != 1 {
				t.Errorf("%s: in the end the node has %v, and its user %v", name, r.node.pins, r.node.left)
			}
			r.stop()
		})
	}
}

// An orphan pin that moved and is then removed from the pinset is unpinned.
func TestPostponedOrphanIsRemoved(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.released = func(context.Context, api.Pin) bool { return false }
		moved := nthCid(1)
		r.node.pins[moved.KeyString()] = api.ModeRecursive
		r.source.pin(moved, api.ModeRecursive, "", other)
		r.start()
		defer r.stop()
		time.Sleep(time.Minute)
		r.want(moved, api.StatusUnpinQueued)
		r.source.unpin(moved)
		time.Sleep(2 * record.PostponeDelay)
		if r.node.has(moved) != "" || len(r.node.left) > 0 {
			t.Errorf("the node has %v, and its user %v", r.node.pins, r.node.left)
		}
	})
}

// An external node is not scanned for orphan pins, and an orphan recorded for an earlier node is
// not touched.
func TestOrphansInExternalNode(t *testing.T) {
	for _, found := range []bool{false, true} {
		bubble(t, func(t *testing.T, r *rig) {
			unknown := nthCid(1)
			r.node.pins[unknown.KeyString()] = api.ModeRecursive
			if found {
				r.node.unpinErr = func(cid.Cid) error { return errors.New("not now") }
				r.start()
				time.Sleep(time.Minute)
				r.stop()
				r.node.unpinErr = nil
			}
			r.external = true
			r.start()
			defer r.stop()
			time.Sleep(2 * record.PostponeDelay)
			if r.node.has(unknown) == "" || len(r.node.left) > 0 {
				t.Errorf("found %t: the node has %v, and its user %v", found, r.node.pins, r.node.left)
			}
		})
	}
}
