package lease

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

const linger = 10 * time.Second

// A block is protected exactly as long as a lease that it belongs to is open or lingers.
func TestLeasesCoverTheirOwnBlocks(t *testing.T) {
	type add struct {
		owner writeowner.Owner
		end   func()
		until time.Time // zero while it is open
	}
	peers := []peer.ID{"", "a", "b"}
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
					owner := writeowner.New(fmt.Sprint(step), peers[r.IntN(len(peers))])
					if r.IntN(4) == 0 {
						owner = writeowner.Owner{}
					}
					open = append(open, &add{owner: owner, end: table.Begin(owner.In(t.Context()))})
				default:
					write, needs := writeowner.New("without a lease", ""), func(*add) bool { return false }
					if action == 2 { // of an earlier release, or of a program that names no request
						write = writeowner.Owner{Peer: peers[r.IntN(len(peers))]}
						needs = func(a *add) bool { return write.Peer == "" || a.owner.Peer == write.Peer }
					} else if action > 3 && len(open) > 0 {
						writer := open[r.IntN(len(open))]
						write, needs = writer.owner, func(a *add) bool { return a == writer || writer.owner.ID == 0 }
					}
					table.Add(write.In(t.Context()), key)
					needed[key] = append(needed[key], slices.DeleteFunc(slices.Clone(open), func(a *add) bool { return !needs(a) && a.owner.ID != 0 })...)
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
		defer table.Begin(writeowner.With(t.Context(), "slow"))()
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
