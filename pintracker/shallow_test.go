package pintracker

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
)

// startWithLimits starts a tracker whose node finds 100 bytes for every pin, and applies size limits to
// content that it has not pinned.
func (r *rig) startWithLimits() {
	r.node.blockBytes = 100
	r.node.fetch = func(_ context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
		if progress(1, 100); pin.Exceeded(100) && r.node.has(pin.Cid.Cid) != pin.Mode {
			return api.Errorf(api.CodeTooLarge, "too large")
		}
		return nil
	}
	r.start()
}

// claim replaces the claims on the first CID, and waits for the tracker. The last one has the largest limit.
func (r *rig) claim(claims ...api.Claim) {
	r.source.mu.Lock()
	r.source.claims = claims
	r.source.mu.Unlock()
	options, _ := api.MergeClaims(claims)
	options.MaxSize = api.Bytes(claims[len(claims)-1].Limit)
	r.source.set(api.Pin{PinOptions: options, Cid: api.NewCid(nthCid(0)), Allocations: []peer.ID{self}, Claimed: true})
	settle()
}

func pendingClaim(mode api.PinMode, limit uint64) api.Claim {
	return api.Claim{Namespace: "a", Options: api.PinOptions{Mode: mode}, Pending: true, Limit: limit, Created: time.Unix(1, 0)}
}

// A holder drops content that exceeds a claim's limit only if it never reported it as pinned for that claim.
func TestOversizedContent(t *testing.T) {
	const whole, root = api.ModeRecursive, api.ModeDirect
	fits, over := pendingClaim(whole, 1000), pendingClaim(whole, 10)
	b := api.Claim{Namespace: "b", Options: fits.Options, Pending: true, Created: time.Unix(2, 0)}
	charged, deepened := api.Claim{Namespace: "a", Options: api.PinOptions{Mode: root}, Bytes: 5}, over
	late := over
	deepened.Bytes, late.Created = charged.Bytes, b.Created.Add(time.Second)
	for name, test := range map[string]struct {
		steps [][]api.Claim
		want  api.PinMode
	}{
		"never within its limit":       {[][]api.Claim{{over}, {over, b}, {over}}, ""},
		"joined complete content":      {[][]api.Claim{{b}, {late, b}, {late}}, ""},
		"limit lowered":                {[][]api.Claim{{fits, b}, {over, b}, {over}}, whole},
		"limit lowered before sharing": {[][]api.Claim{{fits}, {over}, {over, b}, {over}}, whole},
		"limit lowered after sharing":  {[][]api.Claim{{fits, b}, {fits}, {over}}, whole},
		"direct":                       {[][]api.Claim{{pendingClaim(root, 10), b}, {pendingClaim(root, 10)}}, root},
		"direct, then deepened":        {[][]api.Claim{{charged}, {deepened, b}, {deepened}}, root},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				for _, claims := range test.steps {
					r.startWithLimits()
					r.claim(claims...)
					r.stop()
				}
				if got := r.node.has(nthCid(0)); got != test.want {
					t.Errorf("the node's pin has the mode %q, want %q", got, test.want)
				}
			})
		})
	}
}

// No peer has reported it as pinned, so the quota can refuse content that is complete.
func TestContentOverQuotaIsDropped(t *testing.T) {
	for _, mode := range []api.PinMode{api.ModeRecursive, api.ModeDirect} {
		bubble(t, func(t *testing.T, r *rig) {
			r.peer = &trackerseam.Peer{ClaimsOn: r.source.ClaimsOn, QuotasBind: func() bool { return true }}
			r.startWithLimits()
			defer r.stop()
			for _, limit := range []uint64{1000, 10, 200} {
				r.claim(pendingClaim(mode, limit))
				if got := r.node.has(nthCid(0)); (got == mode) != (limit > 100) {
					t.Errorf("%s with the limit %d: the node's pin has the mode %q", mode, limit, got)
				}
			}
		})
	}
}

// The limit may have been raised in log entries that the holder lacks.
func TestOversizedContentWithAStalePinset(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		var cutOff atomic.Bool
		r.current = func(context.Context) error {
			if cutOff.Load() {
				return api.Errorf(api.CodeNoLeader, "no leader")
			}
			return nil
		}
		r.startWithLimits()
		defer r.stop()
		over := pendingClaim(api.ModeRecursive, 10)
		r.claim(over, api.Claim{Namespace: "b", Options: over.Options})
		cutOff.Store(true)
		if r.claim(over); r.node.has(nthCid(0)) == "" {
			t.Error("dropped without contact to the leader")
		}
		cutOff.Store(false)
		if time.Sleep(time.Minute); r.node.has(nthCid(0)) != "" {
			t.Error("kept although the pinset is current")
		}
	})
}

// A status may list a claim as completed before the tracker has processed its arrival, or synced its records.
func TestReportedCompletionIsKept(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		disk := vfs.NewCrashableMem()
		r.fs = disk
		r.startWithLimits()
		fits, over := pendingClaim(api.ModeRecursive, 1000), pendingClaim(api.ModeRecursive, 10)
		b := api.Claim{Namespace: "b", Options: fits.Options}
		r.claim(b)
		r.source.mu.Lock()
		pin := r.source.pins[nthCid(0).KeyString()]
		r.source.log(pin.Cid) // without a notification
		pin.Revision = r.source.index
		r.source.pins[pin.Cid.KeyString()], r.source.claims = pin, []api.Claim{b, fits}
		r.source.mu.Unlock()
		if short, _, err := r.tracker.Status(nthCid(0)); err != nil || len(short.CompletedFor) != 1 {
			t.Fatalf("status %+v: %v", short, err)
		}
		crashed := disk.CrashClone(vfs.CrashCloneCfg{})
		r.stop()
		r.claim(over, b)
		r.fs = crashed
		r.startWithLimits()
		defer r.stop()
		settle()
		if r.claim(over); r.node.has(nthCid(0)) == "" {
			t.Error("dropped after it was reported as pinned")
		}
	})
}
