package pintracker

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A loss that is repaired between two reports to the leader still raises an alert.
func TestFastRepairIsReported(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		a := nthCid(1)
		lost := map[string]bool{}
		r.lostBlocks(lost)
		r.source.pin(a, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		settle()
		lost[a.KeyString()] = true
		if _, err := r.tracker.Recover(a); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		synctest.Wait()
		r.want(a, api.StatusPinned)
		if message := r.condition(api.AlertPinsLost); !strings.Contains(message, "repaired") || !strings.Contains(message, a.String()) {
			t.Errorf("after the repair the condition is %q", message)
		}
		time.Sleep(time.Minute)
		if message := r.tracker.Conditions(); len(message) > 0 {
			t.Errorf("a minute later the conditions are %+v", message)
		}
	})
}

// A repair that fails for lack of space is not reported as content that no peer has.
func TestRepairWithoutSpace(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		full, gone := nthCid(1), nthCid(2)
		lost := map[string]bool{}
		r.lostBlocks(lost)
		r.node.fetch = func(_ context.Context, pin api.Pin, _ func(blocks, bytes uint64)) error {
			r.node.mu.Lock()
			defer r.node.mu.Unlock()
			switch key := pin.Cid.KeyString(); {
			case !lost[key]:
				return nil
			case key == full.KeyString():
				return api.Errorf(api.CodeNoSpace, "no disk is usable")
			}
			return api.Errorf(api.CodeUnavailable, "nobody has it")
		}
		r.source.pin(full, api.ModeRecursive, "", self)
		r.source.pin(gone, api.ModeRecursive, "", self)
		r.start()
		defer r.stop()
		settle()
		for _, c := range []cid.Cid{full, gone} {
			r.node.mu.Lock()
			lost[c.KeyString()] = true
			r.node.mu.Unlock()
			if _, err := r.tracker.Recover(c); err != nil {
				t.Fatal(err)
			}
			time.Sleep(5 * time.Minute)
			synctest.Wait()
			if got := r.condition(api.AlertPinsLost); !strings.Contains(got, "1 pin is") || !strings.Contains(got, "no disk is usable") || strings.Contains(got, "unpin") {
				t.Errorf("the alert lost is %q", got)
			}
			got := r.condition(api.AlertPinsUnmended)
			if strings.Contains(got, full.String()) || strings.Contains(got, "1 pin is") != (c == gone) {
				t.Errorf("the alert unmended is %q", got)
			}
		}
	})
}

func TestResumeEndsThePauseOfAFullDisk(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.start()
		defer r.stop()
		r.tracker.workers.pause(diskFullPause)
		r.source.pin(nthCid(1), api.ModeRecursive, "", self)
		settle()
		r.want(nthCid(1), api.StatusPinQueued)
		r.tracker.Resume()
		settle()
		r.want(nthCid(1), api.StatusPinned)
	})
}
