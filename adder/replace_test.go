package adder

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// withSpares is a world that offers further peers to an add that asks for more than it got.
type withSpares struct {
	*world
	spares []peer.ID
}

func (w withSpares) Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error) {
	placement, err := w.world.Allocate(ctx, options)
	if options.ReplicationFactorMax > len(placement.Peers) {
		placement.Peers = slices.Concat(placement.Peers, w.spares)
	}
	return placement, err
}

// The destination first accepts nothing for half a minute.
func TestUnresponsiveDestination(t *testing.T) {
	type ids = []peer.ID
	const pause, detection = 30 * time.Second, 3 * time.Second
	for name, test := range map[string]struct {
		peers, spares, want ids
		responds            bool
	}{
		"one of two":      {peers: ids{first, self}, want: ids{self}},
		"the only one":    {peers: ids{first}, spares: ids{second}, want: ids{second}},
		"without a spare": {peers: ids{first}, want: ids{first}},
		"merely slow":     {peers: ids{first, self}, spares: ids{second}, want: ids{first, self}, responds: true},
	} {
		for size, blocks := range map[int]int{100: 1, 2 << 20: 9} {
			t.Run(fmt.Sprint(name, ", bytes ", size), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w, began := newWorld(1, test.peers...), time.Now()
					w.hold = func(ctx context.Context, id peer.ID) error {
						if id == first {
							backoff.Sleep(ctx, pause-time.Since(began))
						}
						return ctx.Err()
					}
					a := w.adder(Config{BatchBytes: 256 << 10})
					a = a.WithCluster(withSpares{w, test.spares})
					a.deps.Probe = func(ctx context.Context, id peer.ID) error {
						if id != first || test.responds {
							return nil
						}
						backoff.Sleep(ctx, detection)
						return api.Errorf(api.CodeUnavailable, "silent")
					}
					body := parts(t, part{"f", bytes.NewReader(noise(1, size))})
					if err := a.Add(t.Context(), body, api.NewAddParams(), func(api.AddedOutput) error { return nil }); err != nil {
						t.Fatal(err)
					}
					synctest.Wait()
					if got := w.pins[0].Allocations; !slices.Equal(got, test.want) || len(w.stores[got[0]]) != blocks || w.open[first] != 0 {
						t.Errorf("pinned on %q with %d blocks; open streams: %v", got, len(w.stores[got[0]]), w.open)
					}
					if took := time.Since(began); test.want[0] != first && took > detection+time.Second {
						t.Errorf("the add took %s", took)
					}
				})
			})
		}
	}
}

// The only destination freezes for good after some batches.
func TestOnlyDestinationFreezesMidway(t *testing.T) {
	const batch = 256 << 10
	for name, test := range map[string]struct {
		size, accepted int
		memory         int64
		replaced       bool
	}{
		"early in a large add": {size: 20 << 20, accepted: 2 << 20, replaced: true},
		"at the last batch":    {size: 3 << 20, accepted: 3 << 20, replaced: true},
		"late":                 {size: 20 << 20, accepted: 18 << 20},
		"with little memory":   {size: 3 << 20, accepted: 2 << 20, memory: 8 << 20},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, began := newWorld(1, first), time.Now()
				var offered atomic.Int64
				frozen := func() bool { return offered.Load() > int64(test.accepted) }
				w.hold = func(ctx context.Context, id peer.ID) error {
					if id == first && offered.Add(batch) > int64(test.accepted) {
						<-ctx.Done()
					}
					return ctx.Err()
				}
				a := w.adder(Config{BatchBytes: batch, MaxMemory: test.memory})
				a = a.WithCluster(withSpares{w, []peer.ID{second}})
				a.deps.Probe = func(_ context.Context, id peer.ID) error {
					if id == first && frozen() {
						return api.Errorf(api.CodeUnavailable, "silent")
					}
					return nil
				}
				add := func() error {
					body := parts(t, part{"f", bytes.NewReader(noise(1, test.size))})
					return a.Add(t.Context(), body, api.NewAddParams(), func(api.AddedOutput) error { return nil })
				}
				err := add()
				if !test.replaced {
					if api.CodeOf(err) != api.CodeUnavailable || !strings.Contains(err.Error(), "add the content again") || len(w.pins) > 0 {
						t.Errorf("%d pins, error %v", len(w.pins), err)
					}
					err = add()
				}
				if took := time.Since(began); err != nil || took > 10*time.Second {
					t.Fatalf("after %s: %v", took, err)
				}
				synctest.Wait()
				if got := w.pins[0].Allocations; !slices.Equal(got, []peer.ID{second}) || len(w.stores[second]) != test.size/batch+1 || a.budget.Used() != 0 {
					t.Errorf("pinned on %q with %d blocks; %d bytes are still reserved", got, len(w.stores[second]), a.budget.Used())
				}
			})
		})
	}
}
