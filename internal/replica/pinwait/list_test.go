package pinwait

import (
	"context"
	"errors"
	"iter"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// testList returns a list of n pins with one holder, whose status depends on the pin and the elapsed time.
func testList(t *testing.T, n int, status func(pin int, elapsed time.Duration) (api.TrackerStatus, error)) (*List, *[]error) {
	began, numbers, failures := time.Now(), map[api.Cid]int{}, new([]error)
	l := &List{Target: api.StatusPinned, Interval: time.Second, Progress: func([]api.GlobalPinInfo) {},
		Failure: func(err error) { *failures = append(*failures, err) }}
	l.Statuses = func(_ context.Context, cids []api.Cid) iter.Seq2[api.GlobalPinInfo, error] {
		if len(cids) > batchSize {
			t.Errorf("%d CIDs in one request", len(cids))
		}
		return func(yield func(api.GlobalPinInfo, error) bool) {
			for _, id := range cids {
				s, err := status(numbers[id], time.Since(began))
				if !yield(api.GlobalPinInfo{Cid: id, PeerMap: map[string]api.PinInfoShort{"a": {Status: s}}}, err) {
					return
				}
			}
		}
	}
	for i := range n {
		digest, err := multihash.Sum([]byte(strconv.Itoa(i)), multihash.SHA2_256, -1)
		if err != nil {
			t.Fatal(err)
		}
		id := api.NewCid(cid.NewCidV1(cid.Raw, digest))
		numbers[id] = i
		l.Add(Pin{Cid: id})
	}
	return l, failures
}

func TestUnprovenCopyDoesNotEndAWait(t *testing.T) {
	info := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": {Status: api.StatusPinned, UnprovenSince: new(time.Unix(1, 0))}}}
	if v := (&Pin{Limit: 1}).evaluate(info, api.StatusPinned); v.reached || v.failed || len(v.reasons) != 1 {
		t.Errorf("%+v", v)
	}
}

// A failed second holder ends a wait neither at once, nor while the first copy is being made.
func TestWaitForASecondHolder(t *testing.T) {
	for _, second := range []api.PinInfoShort{{Status: api.StatusPinError}, {Status: api.StatusClusterError}, {Status: api.StatusPinQueued, Reason: api.ReasonNodeDown}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			_, err := One(t.Context(), Pin{Limit: 2, Minimum: 1}, api.StatusPinned, time.Second, func() (api.GlobalPinInfo, error) {
				first := api.PinInfoShort{Status: api.StatusPinning}
				if time.Since(began) >= time.Hour {
					first.Status = api.StatusPinned
				}
				return api.GlobalPinInfo{Created: began, PeerMap: map[string]api.PinInfoShort{"a": first, "b": second}}, nil
			})
			if late := time.Since(began) - time.Hour; err == nil || late < unreachableGrace || late > 2*nodeGrace {
				t.Errorf("%s: %v, %s after the first copy", second.Status, err, late)
			}
		})
	}
}

func TestWaitEndsIfTheNodesOfAllHoldersAreDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		info := api.GlobalPinInfo{Created: time.Now(), PeerMap: map[string]api.PinInfoShort{
			"a": {Status: api.StatusPinQueued, Reason: api.ReasonNodeDown, Error: "waiting for the IPFS node"}}}
		_, err := One(ctx, Pin{}, api.StatusPinned, time.Second, func() (api.GlobalPinInfo, error) { return info, nil })
		if took := time.Since(info.Created); err == nil || !strings.Contains(err.Error(), "IPFS node") || took < time.Minute || took > 2*time.Minute {
			t.Errorf("%v after %s", err, took)
		}
	})
}

func TestListFinishesEveryPin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, failures := testList(t, 350, func(pin int, elapsed time.Duration) (api.TrackerStatus, error) {
			switch {
			case elapsed > 3*time.Second && elapsed < 10*time.Second:
				return 0, api.Errorf(api.CodeNoLeader, "election")
			case pin == 5:
				return api.StatusPinError, nil
			case pin == 6:
				return api.StatusClusterError, nil
			case pin == 7:
				return api.StatusUnpinned, nil // removed by someone else
			case elapsed < time.Duration(pin)*100*time.Millisecond:
				return api.StatusPinning, nil
			}
			return api.StatusPinned, nil
		})
		began := time.Now()
		if err := l.Wait(t.Context()); err != nil || l.Reached != 347 || l.Failed != 3 || len(*failures) != 3 || l.Left() != 0 {
			t.Errorf("%v: %d reached, %d left, failures %v", err, l.Reached, l.Left(), *failures)
		}
		if took := time.Since(began); took < 34900*time.Millisecond || took > 37*time.Second {
			t.Errorf("the wait took %s, and the last pin 34.9s", took)
		}
	})
}

func TestListEndsEarly(t *testing.T) {
	for _, failure := range []error{nil, api.Errorf(api.CodeForbidden, "no scope"), api.Errorf(api.CodeUnavailable, "down")} {
		synctest.Test(t, func(t *testing.T) {
			l, _ := testList(t, 3, func(int, time.Duration) (api.TrackerStatus, error) { return api.StatusPinning, failure })
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			want := failure
			if want == nil {
				want = context.DeadlineExceeded
			}
			if err := l.Wait(ctx); !errors.Is(err, want) || l.Left() != 3 {
				t.Errorf("got %v with %d pins left, want %v", err, l.Left(), want)
			}
		})
	}
}

func TestWaitEndsWhenItsChangeIsUndone(t *testing.T) {
	removed := api.GlobalPinInfo{PeerMap: map[string]api.PinInfoShort{"a": {Status: api.StatusUnpinned}}}
	fetching := api.GlobalPinInfo{Created: time.Unix(1, 0), PeerMap: map[string]api.PinInfoShort{"a": {Status: api.StatusPinning}}}
	for target, test := range map[api.TrackerStatus]struct {
		status api.GlobalPinInfo
		want   error
	}{api.StatusPinned: {removed, api.ErrNotFound}, api.StatusUnpinned: {fetching, api.ErrConflict}} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, err := One(ctx, Pin{}, target, time.Second, func() (api.GlobalPinInfo, error) { return test.status, nil })
			if !errors.Is(err, test.want) {
				t.Errorf("the wait for %s: %v", target, err)
			}
		})
	}
}
