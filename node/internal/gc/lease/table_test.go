package lease

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

const linger = 10 * time.Second

// A block is protected exactly as long as a lease that it belongs to is open or lingers.
func TestLeasesCoverTheirOwnBlocks(t *testing.T) {
	type add struct {
		write func(key string)
		end   func()
		until time.Time // zero while it is open
	}
	for seed := range uint64(100) {
		synctest.Test(t, func(t *testing.T) {
			r, table := rand.New(rand.NewPCG(seed, 1)), NewTable(linger)
			var open []*add
			needed := map[string][]*add{}
			for step := range 200 {
				key := fmt.Sprint(r.IntN(30))
				switch action := r.IntN(6); {
				case step >= 150 && len(open) == 0:
				case step >= 150 || action == 0 && len(open) > 0:
					i := r.IntN(len(open))
					open[i].end()
					open[i].end()
					open[i].until = time.Now().Add(linger)
					open = append(open[:i], open[i+1:]...)
				case action == 1:
					ctx := writeowner.With(t.Context(), fmt.Sprint(step))
					open = append(open, &add{write: func(key string) { table.Add(ctx, key) }, end: table.Begin(ctx)})
				case action == 2 || len(open) == 0:
					table.Add(writeowner.With(t.Context(), "without a lease"), key)
					needed[key] = append(needed[key], open...)
				default:
					a := open[r.IntN(len(open))]
					a.write(key)
					needed[key] = append(needed[key], a)
				}
				time.Sleep(time.Second + time.Millisecond)
				for key, adds := range needed {
					want := false
					for _, a := range adds {
						want = want || a.until.IsZero() || time.Now().Before(a.until)
					}
					if _, held := table.Holder(key); held != want {
						t.Fatalf("seed %d, step %d: %s is held: %t", seed, step, key, held)
					}
				}
			}
			if len(table.exact)+len(table.large)+len(table.open) > 0 {
				t.Errorf("seed %d: the table is not empty", seed)
			}
		})
	}
}

func TestLargeLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table, ctx := NewTable(linger), writeowner.With(t.Context(), "large")
		end := table.Begin(ctx)
		table.AddRoot(ctx, cid.Undef)
		for i := range 3 * maxExact {
			table.Add(ctx, fmt.Sprint(i))
		}
		for _, want := range []string{"large", ""} {
			for i := range 3 * maxExact {
				if name, _ := table.Holder(fmt.Sprint(i)); name != want {
					t.Fatalf("block %d is held by %q, want %q", i, name, want)
				}
			}
			if roots := table.Roots(); len(roots) > 0 != (want != "") {
				t.Errorf("the roots are %v", roots)
			}
			end()
			time.Sleep(2 * linger)
		}
	})
}

func TestAwaitExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		table := NewTable(linger)
		waits := func(when string, want time.Duration) {
			t.Helper()
			begun := time.Now()
			if err := table.AwaitExpiry(t.Context()); err != nil || time.Since(begun).Round(time.Second) != want {
				t.Errorf("%s: waited %s, %v; want %s", when, time.Since(begun), err, want)
			}
		}
		add := func() {
			ctx := writeowner.With(t.Context(), "add")
			defer table.Begin(ctx)()
			table.Add(ctx, "a")
		}
		waits("idle", 0)
		defer table.Begin(t.Context())()
		time.Sleep(linger)
		add()
		waits("beside a slow upload", linger)
		if _, held := table.Holder("a"); held {
			t.Error("the block is still held")
		}
		add()
		time.Sleep(time.Second)
		defer table.Begin(t.Context())()
		waits("busy", 0)
	})
}
