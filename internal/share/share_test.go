package share

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fill takes leases of one size until the pool refuses.
func fill(p *Pool, namespace string, size int64) (leases []*Lease, refusal error) {
	for {
		l := p.Lease(namespace)
		if err := l.Grow(size); err != nil {
			return leases, err
		}
		leases = append(leases, l)
	}
}

func wantCode(t *testing.T, what string, err error, want api.Code) {
	t.Helper()
	if api.CodeOf(err) != want {
		t.Errorf("%s: %v, want code %q", what, err, want)
	}
}

func TestFullShareLeavesRoom(t *testing.T) {
	for namespace, code := range map[string]api.Code{"a": api.CodeRateLimited, api.DefaultNamespace: api.CodeUnavailable} {
		p := NewMemory(128 << 20)
		wantCode(t, "more than a share", p.Lease(namespace).Grow(128<<20+1), api.CodeTooLarge)
		leases, err := fill(p, namespace, 2<<20)
		if wantCode(t, "at the share", err, code); len(leases) != 64 {
			t.Errorf("%s alone got %d leases, want 64", namespace, len(leases))
		}
		wantCode(t, "its small request", p.Lease(namespace).Grow(64<<10), "")
		wantCode(t, "another namespace", p.Lease("b").Grow(40<<20), "")
	}
}

func TestBusyNamespacesConvergeToEqualShares(t *testing.T) {
	p := NewSlots("slots", 600)
	var held [4][]*Lease
	for turn := range 4000 {
		i := turn % len(held)
		if len(held[i]) > 0 {
			held[i][0].Close()
			held[i] = held[i][1:]
		}
		more, _ := fill(p, fmt.Sprint("n", i), 1)
		held[i] = append(held[i], more...)
	}
	for i, leases := range held {
		if len(leases) < 197 || len(leases) > 203 {
			t.Errorf("namespace %d holds %d of 900 slots, want two ninths", i, len(leases))
		}
	}
}

func TestRequestWaitsAndIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory, slots := NewMemory(1000), NewSlots("slots", 2)
		begin := func(want api.Code) (context.Context, *Request) {
			ctx, r := Begin(t.Context(), memory, slots)
			wantCode(t, "a slot", r.Identify("a"), want)
			return ctx, r
		}
		ctx, first := begin("")
		wantCode(t, "alone", first.Hold(ctx, 900), "")
		time.AfterFunc(time.Second, first.End)
		ctx, second := begin("")
		begin(api.CodeRateLimited)
		wantCode(t, "after a wait", second.Hold(ctx, 900), "")
		ctx, third := begin("")
		wantCode(t, "in vain", third.Hold(ctx, 900), api.CodeRateLimited)
		wantCode(t, "the context", context.Cause(ctx), api.CodeRateLimited)
		second.End()
		third.End()
		if second.HoldNow(1) == nil || memory.Used()+slots.Used() != 0 {
			t.Errorf("ended requests hold %d bytes and %d slots", memory.Used(), slots.Used())
		}
	})
}

func TestBodyCountsUntilItIsConsumed(t *testing.T) {
	ctx, r := Begin(t.Context(), NewMemory(1000), NewSlots("slots", 1))
	defer r.End()
	body := r.Body(ctx, io.NopCloser(strings.NewReader(strings.Repeat("x", 10_000))))
	for range 10 {
		r.ChargeBody(2, 100)
		_, err := io.CopyN(io.Discard, body, 600)
		wantCode(t, "a part that fits", err, "")
	}
	_, err := io.CopyN(io.Discard, body, 1)
	wantCode(t, "one more byte", err, api.CodeTooLarge)
}

func TestUnpinned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limited api.Namespace
		var collections uint64
		limited.Quota.MaxBytes = 1000
		u := NewUnpinned(func(name string) (api.Namespace, bool) {
			if name == api.DefaultNamespace {
				return api.Namespace{}, true
			}
			return limited, true
		}, func() uint64 { return collections }, nil)
		fits := func(when string, bytes int64) {
			t.Helper()
			wantCode(t, when, u.Charge("a", bytes), "")
			wantCode(t, when+", one more byte", u.Charge("a", 1), api.CodeOverQuota)
		}
		wantCode(t, "no quota", u.Charge(api.DefaultNamespace, 1<<40), "")
		wantCode(t, "another namespace", u.Charge("b", 1000), "")
		wantCode(t, "the first blocks", u.Charge("a", 400), "")
		limited.Usage.Bytes = 400
		fits("after they were pinned", 600)
		time.Sleep(6 * time.Hour)
		fits("six hours later", 250)
		collections++
		fits("after GC", 600)
	})
}
