package cluster

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// A pin that exceeds its max-size stays on its holders, because others would refuse it too. It does
// not block a drain.
func TestPinsThatExceedTheirSizeStay(t *testing.T) {
	slow.Test(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFetchWorld(t, 5, 0, nil)
		options := factors(2, 2)
		options.MaxSize, options.UserAllocations = 1000, []peer.ID{testPeer(1), testPeer(2)}
		if _, err := f.cluster.Pin(t.Context(), pinRequest(testCid(1), options)); err != nil {
			t.Fatal(err)
		}
		for i := range 5 { // each stops at the limit; later ones happened to get fewer blocks
			tracker := f.tracker
			if i > 0 {
				tracker = f.others[testPeer(i)]
			}
			tracker.statusOf = func(c api.Cid) (api.PinInfoShort, bool) {
				return api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Error: "too large", Bytes: 1000 + uint64(i), Blocks: uint64(9 - i)}, f.get(c).AllocatedTo(testPeer(i))
			}
		}
		decline := func(who int, bytes uint64) []peer.ID {
			t.Helper()
			if err := f.cluster.Decline(t.Context(), api.DeclineRequest{Cid: testCid(1), Peer: testPeer(who), Reason: "too large", Bytes: bytes}); err != nil {
				t.Error(err)
			}
			return f.get(testCid(1)).Allocations
		}
		stop := f.lead()
		defer stop()
		for range 20 {
			for _, who := range []int{1, 2} {
				if got := decline(who, 1000); !slices.Equal(got, options.UserAllocations) {
					t.Fatalf("when peer %d refused it, it went to %v", who, got)
				}
			}
			time.Sleep(5 * time.Minute)
		}
		f.drain(api.DrainRequest{Peer: testPeer(1), Begin: true})
		time.Sleep(10 * time.Minute)
		if got := f.get(testCid(1)).Allocations; slices.Contains(got, testPeer(1)) || len(got) != 2 {
			t.Errorf("it is on %v", got)
		}
		// A holder that refuses it for another reason than its max-size passes it on.
		if got := decline(2, 999); slices.Contains(got, testPeer(2)) {
			t.Errorf("it stayed on %v", got)
		}
	})
}

// Of two requests for a pin the larger max-size wins, and no limit is the largest. A replacing
// request can lower it, but not below the stored size.
func TestSizeOfPinnedAgain(t *testing.T) {
	for _, test := range []struct {
		first, again, kept, replaced api.Bytes
	}{{0, 0, 0, 0}, {500, 0, 0, 0}, {0, 1500, 0, 1500}, {500, 1500, 1500, 1500}, {1500, 1200, 1500, 1200}, {1500, 500, 1500, 1500}, {0, 500, 0, 0}} {
		for _, keep := range []bool{true, false} {
			f := newFetchWorld(t, 3, 0, nil)
			f.have(1, api.PinOptions{MaxSize: test.first}, 1) // it has 1000 bytes
			request := pinRequest(testCid(1), api.PinOptions{MaxSize: test.again})
			request.Keep, request.Reset.All = keep, !keep
			_, err := f.cluster.Pin(t.Context(), request)
			want := test.replaced
			if keep {
				want = test.kept
			}
			refused := !keep && test.again > 0 && test.again < 1000
			if refused != (api.CodeOf(err) == api.CodeInvalid && strings.Contains(err.Error(), "max-size")) || !refused && err != nil {
				t.Errorf("%d after %d, keep %t: %v", test.again, test.first, keep, err)
			}
			if got := f.get(testCid(1)).MaxSize; got != want {
				t.Errorf("%d after %d, keep %t: it may have %d, want %d", test.again, test.first, keep, got, want)
			}
		}
	}
}

// An update or import sets no max-size for an existing pin, which keeps its own.
func TestUpdateAndImportKeepMaxSize(t *testing.T) {
	direct := api.PinOptions{Mode: api.ModeDirect}
	for _, test := range []struct {
		name        string
		there       api.PinOptions
		other, want api.Bytes
	}{
		{"any size", api.PinOptions{}, 500, 0},
		{"a larger one", api.PinOptions{MaxSize: 1500}, 500, 1500},
		{"a smaller one", api.PinOptions{MaxSize: 1500}, 2500, 2500},
		{"one, and the other any", api.PinOptions{MaxSize: 1500}, 0, 0},
		{"any size for its root alone", direct, 500, 500},
	} {
		f := newFetchWorld(t, 3, 0, nil)
		f.have(1, test.there, 1) // it has 1000 bytes
		f.have(2, test.there, 1)
		f.have(3, api.PinOptions{MaxSize: test.other}, 1)
		update := pinRequest(testCid(1), api.PinOptions{PinUpdate: testCid(3)})
		update.Reset.All = true
		if _, err := f.cluster.Pin(t.Context(), update); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
		line := importOf(2, 1, 1)
		line.Options.MaxSize = test.other
		f.mustImport(line)
		for i, how := range []string{"an update", "an import"} {
			if got := f.get(testCid(i + 1)).MaxSize; got != test.want {
				t.Errorf("%s: after %s it may have %d, want %d", test.name, how, got, test.want)
			}
		}
	}
}

// Lowering the max-size of many pins queries their holders once.
func TestSizeQueriesAreBatched(t *testing.T) {
	f := newFetchWorld(t, 3, 0, nil)
	var lines []api.BulkLine
	for i := range 100 {
		f.have(i, factors(1+i%2, 1+i%2), 1)
		lines = append(lines, bulkPin(i, i, api.PinOptions{MaxSize: 500 + 1000*api.Bytes(i/50)}))
	}
	asked := &f.others[testPeer(1)].signed
	before := asked.Load()
	results, err := f.cluster.BulkChunk(t.Context(), lines) // Bulk would chunk them by arrival time
	if err != nil {
		t.Fatal(err)
	}
	for i, result := range results {
		if refused := i < 50; refused != (result.Err != nil) {
			t.Errorf("line %d: %v", i, result.Err)
		}
	}
	if times := asked.Load() - before; times > 2 {
		t.Errorf("a holder was asked %d times", times)
	}
}
