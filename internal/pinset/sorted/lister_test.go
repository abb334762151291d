package sorted

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

var (
	benchPins = flag.Int("pins", 20_000, "pins of BenchmarkPage")
	epoch     = time.Date(2026, 11, 21, 10, 0, 0, 0, time.UTC)
	orders    = []api.PinOrder{api.OrderNewest, api.OrderOldest, api.OrderLargest, api.OrderSmallest}
)

// sizeOf has many ties, and is nil for a pin that is failing.
func sizeOf(c api.Cid) *uint64 {
	if key := c.KeyString(); key[10]%5 != 0 {
		return new(uint64(key[11] % 16))
	}
	return nil
}

// holders is a Cluster on a real pinset, whose holders report sizeOf.
type holders struct {
	*state.Pinset
	removed api.Cid // disappears between the scan and its lookup
	failure error   // ends a listing of statuses
}

func (h *holders) AllocationIn(_ context.Context, _ string, c api.Cid) (api.Pin, error) {
	if c == h.removed {
		return api.Pin{}, api.ErrNotFound
	}
	pin, _, err := h.Get(c.Cid)
	return pin, err
}

func (h *holders) Sizes(ctx context.Context, f api.PinFilter) iter.Seq2[api.SizedPin, error] {
	return func(yield func(api.SizedPin, error) bool) {
		h.Select(ctx, f)(func(pin api.Pin, err error) bool { return yield(api.SizedPin{Pin: pin, Bytes: sizeOf(pin.Cid)}, err) })
	}
}

func (h *holders) StatusAll(ctx context.Context, q api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	return func(yield func(api.GlobalPinInfo, error) bool) {
		h.Select(ctx, q.Pins)(func(pin api.Pin, err error) bool {
			return sizeOf(pin.Cid) == nil || yield(pin.GlobalInfo(), cmp.Or(err, h.failure))
		})
	}
}

// fill stores n pins, three at each step of time. They take turns among the namespaces; "" is a plain pin.
func fill(t testing.TB, fs vfs.FS, n int, step time.Duration, namespaces ...string) *holders {
	p, err := state.Open(fs, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	apply := func(commands ...[]byte) {
		results, err := p.Apply(p.Applied()+1, commands)
		for _, result := range results {
			if result := result.(*state.Result); result.Err != nil {
				t.Fatal(result.Err)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	apply(state.RaiseVersionCommand{Version: state.CommandVersion}.Encode())
	for _, name := range []string{"acme", "other"} {
		apply(state.PutNamespaceCommand{Name: name, Mode: state.PutCreate, At: epoch}.Encode())
	}
	var batch [][]byte
	for i := range n {
		if batch = append(batch, pinCommand(i, namespaces[i%len(namespaces)], epoch.Add(time.Duration(i/3)*step))); len(batch) == 1000 || i == n-1 {
			apply(batch...)
			batch = nil
		}
	}
	return &holders{Pinset: p}
}

func pinCommand(i int, namespace string, at time.Time) []byte {
	hash, _ := multihash.Sum(fmt.Append(nil, i), multihash.SHA2_256, -1)
	pin := api.Pin{Cid: api.NewCid(cid.NewCidV1(cid.Raw, hash)), Type: api.TypeData, Timestamp: at, PinOptions: api.PinOptions{
		Name: fmt.Sprint("n", i), Mode: api.ModeRecursive, ReplicationFactorMin: api.Everywhere, ReplicationFactorMax: api.Everywhere}}
	if namespace == "" {
		return state.PinCommand{Pin: pin, At: at}.Encode()
	}
	claim := api.Claim{Namespace: namespace, ID: api.ClaimID{Cid: pin.Cid}, Options: pin.PinOptions, Created: at, Pending: true, Bytes: 99}
	if size := sizeOf(pin.Cid); size != nil {
		claim.Pending, claim.Bytes = false, *size
	}
	return state.ClaimCommand{Cid: pin.Cid.Cid, Pin: &pin, Put: []api.Claim{claim}, At: at}.Encode()
}

func (h *holders) list(t testing.TB, namespace string, q api.SortQuery) iter.Seq2[api.SortedPin, error] {
	return Lister{Pinset: h, Cluster: h}.List(api.WithCaller(t.Context(), api.Caller{Namespace: namespace}), q)
}

func (h *holders) allPages(t *testing.T, namespace string, q api.SortQuery) (cids []api.Cid) {
	for full := 0; len(cids) == full && full < 1000; full += q.Limit {
		for pin, err := range h.list(t, namespace, q) {
			if err != nil {
				t.Fatal(err)
			}
			cids, q.After = append(cids, pin.Pin.Cid), pin.Cursor
		}
	}
	return cids
}

// expected sorts the entire listing in memory.
func (h *holders) expected(t *testing.T, namespace string, q api.SortQuery) []api.Cid {
	var known, unknown []api.Cid
	keys := map[api.Cid]int64{}
	q.Filter.Namespace = namespace
	for pin, err := range h.Pins(q.Filter) {
		switch size := sizeOf(pin.Cid); {
		case err != nil:
			t.Fatal(err)
		case pin.Cid == h.removed || size == nil && q.Status != 0:
		case !q.Order.BySize():
			known, keys[pin.Cid] = append(known, pin.Cid), pin.Timestamp.UnixNano()
		case size == nil:
			unknown = append(unknown, pin.Cid)
		default:
			known, keys[pin.Cid] = append(known, pin.Cid), int64(*size)
		}
	}
	slices.SortStableFunc(known, func(a, b api.Cid) int { return cmp.Compare(keys[a], keys[b]) })
	if q.Order == api.OrderNewest || q.Order == api.OrderLargest {
		slices.Reverse(known)
		slices.Reverse(unknown)
	}
	return append(known, unknown...)
}

func TestPagesMakeUpTheSortedListing(t *testing.T) {
	const step = 300 * time.Millisecond
	h := fill(t, vfs.NewMem(), 140, step, "", "", api.DefaultNamespace, "acme", "acme", "acme", "other")
	h.removed = h.expected(t, "acme", api.SortQuery{})[5]
	for _, namespace := range []string{"acme", api.DefaultNamespace, api.AllNamespaces} {
		for name, q := range map[string]api.SortQuery{
			"all": {}, "status": {Status: api.StatusPinned}, "prefix": {Filter: api.PinFilter{NamePrefix: "n1"}},
			"foreign filter": {Filter: api.PinFilter{Namespace: "other"}},
			"period":         {Filter: api.PinFilter{CreatedAfter: epoch.Add(4 * step), CreatedBefore: epoch.Add(32 * step)}},
		} {
			for _, q.Order = range orders {
				for _, q.Limit = range []int{2, 7, 200} {
					if got, want := h.allPages(t, namespace, q), h.expected(t, namespace, q); len(want) < 10 || !slices.Equal(got, want) {
						t.Fatalf("%s, %s, %s in pages of %d:\n%v, want\n%v", namespace, name, q.Order, q.Limit, got, want)
					}
				}
			}
		}
	}
}

func TestFailureYieldsNoPartialPage(t *testing.T) {
	h := fill(t, vfs.NewMem(), 10, time.Second, "acme")
	h.failure = api.Errorf(api.CodeUnavailable, "down")
	ofNewest := position{key: 1, cid: h.expected(t, "acme", api.SortQuery{})[0]}.cursor(api.OrderNewest)
	for want, q := range map[api.Code]api.SortQuery{
		api.CodeUnavailable: {Order: api.OrderNewest, Status: api.StatusPinned}, api.CodeInvalid: {Order: api.OrderLargest, After: ofNewest},
	} {
		var got []api.Code
		for _, err := range h.list(t, "acme", q) {
			got = append(got, api.CodeOf(err))
		}
		if !slices.Equal(got, []api.Code{want}) {
			t.Errorf("%q, want only %s", got, want)
		}
	}
}

func FuzzCursor(f *testing.F) {
	for _, text := range []string{"largest.-1.bafkqaaa", "largest.1.", "largest.99999999999999999999.bafkqaaa", "."} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := parseCursor(api.OrderLargest, text); err == nil && text != "" {
			if again, err := parseCursor(api.OrderLargest, p.cursor(api.OrderLargest)); err != nil || again != p {
				t.Errorf("%q is %v, and then %v, %v", text, p, again, err)
			}
		}
	})
}

func liveHeap() float64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return float64(stats.HeapAlloc)
}

// BenchmarkPage reads 50 pins from the middle of each order and, for comparison, the entire listing, as
// a client that sorts must. It omits the calls to holders. Run it with -pins 1000000.
func BenchmarkPage(b *testing.B) {
	h := fill(b, vfs.Default, *benchPins, 3*time.Millisecond, "acme")
	for _, namespace := range []string{"acme", api.AllNamespaces} {
		b.Run(namespace+"/unsorted-all", func(b *testing.B) {
			for b.Loop() {
				for _, err := range h.Pins(api.PinFilter{Namespace: namespace}) {
					if err != nil {
						b.Fatal(err)
					}
				}
			}
		})
		b.Run(namespace+"/search-without-match", func(b *testing.B) {
			for b.Loop() {
				for pin, err := range h.list(b, namespace, api.SortQuery{Order: api.OrderNewest, Search: "missing"}) {
					if err != nil || !pin.Incomplete {
						b.Fatal(pin, err)
					}
				}
			}
		})
		for _, order := range orders {
			middle := epoch.UnixMicro() + int64(*benchPins)*500
			if order.BySize() {
				middle = 8
			}
			q := api.SortQuery{Order: order, Limit: 50, After: fmt.Sprintf("%s.%d.bafkqaaa", order, middle)}
			b.Run(namespace+"/"+string(order), func(b *testing.B) {
				before, seen := liveHeap(), 0
				for b.Loop() {
					for _, err := range h.list(b, namespace, q) {
						if seen++; err != nil {
							b.Fatal(err)
						} else if seen == 1 {
							b.StopTimer()
							b.ReportMetric(max(0, liveHeap()-before)/1024, "KiB-kept")
							b.StartTimer()
						}
					}
				}
				if seen != b.N*q.Limit {
					b.Fatalf("%d pins in %d pages", seen, b.N)
				}
			})
		}
	}
}
