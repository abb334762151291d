package adder

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"go.uber.org/goleak"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m,
		// A closed Kubo node leaks these goroutines.
		goleak.IgnoreAnyFunction("go.opencensus.io/stats/view.(*worker).start"),
		goleak.IgnoreAnyFunction("github.com/ipfs/boxo/routing/http/client.(*measurement).record"))
}

// TestADestinationFails breaks one or more of three destinations at every
// moment of an add.
func TestADestinationFails(t *testing.T) {
	slow.Test(t)
	full := api.Errorf(api.CodeNoSpace, "the disk is full")
	gone := errors.New("connection reset")
	config := Config{BatchBytes: 256 << 10}
	for at := -1; at < 20; at++ {
		for _, c := range []struct {
			name    string
			minimum int
			broken  map[peer.ID]error
			code    api.Code // empty if the add succeeds
		}{
			{"one of three, two required", 2, map[peer.ID]error{second: full}, ""},
			{"two of three, two required", 2, map[peer.ID]error{first: gone, third: full}, api.CodeNoSpace},
			{"all", 1, map[peer.ID]error{first: gone, second: gone, third: gone}, api.CodeUnavailable},
			{"two of three, one required", 1, map[peer.ID]error{first: gone, second: full}, ""},
		} {
			t.Run(fmt.Sprintf("%s, at batch %d", c.name, at), func(t *testing.T) {
				w := newWorld(c.minimum, first, second, third)
				w.fault = func(id peer.ID, put int) error {
					if put == at {
						return c.broken[id]
					}
					return nil
				}
				_, err := w.added(t.Context(), config, upload(t, tree()), api.NewAddParams())
				if api.CodeOf(err) != c.code {
					t.Fatalf("code %q of %v, want %q", api.CodeOf(err), err, c.code)
				}
				if c.code != "" {
					if len(w.pins) != 0 {
						t.Errorf("a failed add pinned %+v", w.pins)
					}
				} else {
					for _, id := range w.pins[0].Allocations {
						if c.broken[id] != nil || len(w.stores[id]) != 23 {
							t.Errorf("pinned to %s, which has %d blocks", id, len(w.stores[id]))
						}
					}
					if len(w.pins[0].Allocations) != 3-len(c.broken) {
						t.Errorf("allocations %v", w.pins[0].Allocations)
					}
					if failed := slices.Sorted(slices.Values(w.pins[0].Failed)); !slices.Equal(failed, slices.Sorted(maps.Keys(c.broken))) {
						t.Errorf("the leader hears that %v failed", failed)
					}
					written := 0
					for _, data := range w.stores[w.pins[0].Allocations[0]] {
						written += len(data)
					}
					if w.pins[0].Written != uint64(written) {
						t.Errorf("the leader hears of %d bytes, and %d were written", w.pins[0].Written, written)
					}
				}
				for id, open := range w.open {
					if open != 0 {
						t.Errorf("%s has %d destinations open", id, open)
					}
				}
			})
		}
	}
}

func TestTheClusterRefuses(t *testing.T) {
	few := api.Errorf(api.CodeNotEnoughPeers, "2 are needed, 1 is up")
	t.Run("to allocate", func(t *testing.T) {
		w := newWorld(1, first)
		w.allocate = few
		if _, err := w.added(t.Context(), Config{}, upload(t, tree()), api.NewAddParams()); !errors.Is(err, api.ErrNotEnoughPeers) || len(w.stores) != 0 {
			t.Error(err)
		}
	})
	t.Run("to pin", func(t *testing.T) {
		w := newWorld(1, first)
		w.pinError = few
		out, err := w.added(t.Context(), Config{}, upload(t, tree()), api.NewAddParams())
		if !errors.Is(err, api.ErrNotEnoughPeers) {
			t.Error(err)
		}
		for _, o := range out {
			if o.Name == "d" {
				t.Error("the root was told of, and is not pinned")
			}
		}
	})
	t.Run("fewer peers than required", func(t *testing.T) {
		w := newWorld(2, first)
		if _, err := w.added(t.Context(), Config{}, upload(t, tree()), api.NewAddParams()); !errors.Is(err, api.ErrNotEnoughPeers) || len(w.pins) != 0 {
			t.Error(err)
		}
	})
}

// Memory stays bounded: while one destination is blocked, no more of the upload is read than fits
// in its queue.
func TestASlowDestinationHoldsTheUploadBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const chunk, queue = 256 << 10, 4
		w := newWorld(2, first, second)
		release := make(chan struct{})
		w.hold = func(ctx context.Context, id peer.ID) error {
			if id == second {
				<-release
			}
			return nil
		}
		var read atomic.Int64
		endless := &counting{from: bytes.NewReader(noise(5, 16<<20)), count: &read}
		body, boundary := stream(endless)
		done := make(chan error, 1)
		go func() {
			done <- w.adder(Config{BatchBytes: chunk, QueueBatches: queue}).Add(t.Context(), multipart.NewReader(body, boundary), api.NewAddParams(), func(api.AddedOutput) error { return nil })
		}()
		synctest.Wait()
		// The queue, the batches being sent and filled, and the readers' buffers.
		if got := read.Load(); got == 0 || got > chunk*(queue+4) {
			t.Errorf("%d bytes were read while a destination stood still", got)
		}
		close(release)
		if err := <-done; err != nil || len(w.pins) != 1 {
			t.Errorf("%v, %d pins", err, len(w.pins))
		}
	})
}

// The expiry counts from the pin, since an upload may take longer than it, even to its first block.
func TestPinStaysAsLongAsAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, first)
		w.hold = func(context.Context, peer.ID) error { time.Sleep(2 * time.Hour); return nil }
		params := api.NewAddParams()
		params.ExpireIn = time.Hour
		params.ExpireAt = time.Now().Add(-time.Minute) // computed when the upload began
		until := time.Now().Add(params.ExpireIn)
		if _, err := w.added(t.Context(), Config{StallTimeout: 3 * time.Hour}, upload(t, tree()), params); err != nil {
			t.Fatal(err)
		}
		if left := time.Until(w.pins[0].Options.ExpireAt); left != time.Hour {
			t.Errorf("it stays for %s", left)
		}
		if got := w.asked[0].ExpireAt; !got.Equal(until) {
			t.Errorf("places were asked for until %s, want %s", got, until)
		}
	})
}

// TestAStalledDestinationIsDropped lets one destination hang until its context
// ends.
func TestAStalledDestinationIsDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, first, second)
		w.hold = func(ctx context.Context, id peer.ID) error {
			if id == second {
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		}
		create := time.Now()
		if _, err := w.added(t.Context(), Config{StallTimeout: 7 * time.Second}, upload(t, tree()), api.NewAddParams()); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(create); took != 7*time.Second || len(w.pins[0].Allocations) != 1 {
			t.Errorf("took %v, pinned to %v", took, w.pins[0].Allocations)
		}
	})
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2, first, second)
		w.hold = func(ctx context.Context, _ peer.ID) error { <-ctx.Done(); return ctx.Err() }
		_, err := w.added(t.Context(), Config{}, upload(t, tree()), api.NewAddParams())
		if !errors.Is(err, api.ErrUnavailable) || !errors.Is(err, errStalled) {
			t.Error(err)
		}
	})
}

// TestAborts aborts many uploads midway and checks that nothing is pinned or left running.
func TestAborts(t *testing.T) {
	data := noise(9, 2<<20)
	times := 1000
	if raced || !slow.Enabled() {
		times = 150
	}
	for i := range times {
		w := newWorld(1, first, second)
		ctx, cancel := context.WithCancel(t.Context())
		cut := (i * 2113) % len(data)
		var from io.Reader
		switch i % 3 {
		case 0: // the connection breaks
			from = io.MultiReader(bytes.NewReader(data[:cut]), iotest.ErrReader(io.ErrUnexpectedEOF))
		case 1: // the client disconnects, which cancels the context
			from = io.MultiReader(bytes.NewReader(data[:cut]), readerFunc(func() error { cancel(); return errors.New("closed") }))
		case 2: // the client stops reading
			from = bytes.NewReader(data)
		}
		body, boundary := stream(from)
		params := api.NewAddParams()
		params.Progress = true
		emitted := 0
		err := w.adder(Config{BatchBytes: 64 << 10}).Add(ctx, multipart.NewReader(body, boundary), params, func(api.AddedOutput) error {
			if emitted++; i%3 == 2 && emitted > 2 {
				return errors.New("broken pipe")
			}
			return nil
		})
		cancel()
		if err == nil || len(w.pins) != 0 || w.leases != 0 {
			t.Fatalf("run %d: %v, %d pins, %d leases", i, err, len(w.pins), w.leases)
		}
		if want := []api.Code{api.CodeInvalid, api.CodeUnavailable, api.CodeInvalid}[i%3]; api.CodeOf(err) != want {
			t.Fatalf("run %d: code %s of %v", i, api.CodeOf(err), err)
		}
		for id, open := range w.open {
			if open != 0 {
				t.Fatalf("run %d: %s has %d destinations open", i, id, open)
			}
		}
	}
}

func TestAddsDoNotDisturbOneAnother(t *testing.T) {
	w := newWorld(1, first)
	a := w.adder(Config{})
	var group sync.WaitGroup
	for i := range 8 {
		group.Go(func() {
			up := parts(t, part{fmt.Sprint(i), bytes.NewReader(noise(uint64(i), 1<<20))})
			if err := a.Add(t.Context(), up, api.NewAddParams(), func(api.AddedOutput) error { return nil }); err != nil {
				t.Error(err)
			}
		})
	}
	group.Wait()
	if len(w.pins) != 8 {
		t.Errorf("%d pins", len(w.pins))
	}
}

func TestBlocksAreSentOnce(t *testing.T) {
	w := newWorld(1, first)
	params := api.NewAddParams()
	params.RawLeaves, params.CidVersion = true, 1
	if _, err := w.added(t.Context(), Config{}, parts(t, part{"zeros", strings.NewReader(strings.Repeat("\x00", 32<<20))}), params); err != nil {
		t.Fatal(err)
	}
	if w.blocks[first] != 2 {
		t.Errorf("%d blocks were sent for one chunk 128 times and a root", w.blocks[first])
	}
}

type counting struct {
	from  io.Reader
	count *atomic.Int64
}

func (c *counting) Read(p []byte) (int, error) {
	n, err := c.from.Read(p)
	c.count.Add(int64(n))
	return n, err
}

type readerFunc func() error

func (f readerFunc) Read([]byte) (int, error) { return 0, f() }

// stream returns an upload of one file that is read on demand.
func stream(from io.Reader) (io.Reader, string) {
	const boundary = "between"
	head := "--" + boundary + "\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\nContent-Type: application/octet-stream\r\n\r\n"
	return io.MultiReader(strings.NewReader(head), from, strings.NewReader("\r\n--"+boundary+"--\r\n")), boundary
}

// An add whose client went silent is aborted as the HTTP server would: the upload breaks and the
// context is cancelled. All GC leases are then released, here and at the destinations.
func TestAbortedAddReleasesLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2, self, first)
		w.hold = func(ctx context.Context, _ peer.ID) error { <-ctx.Done(); return ctx.Err() }
		from, client := io.Pipe()
		body, boundary := stream(from)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() {
			done <- w.adder(Config{BatchBytes: 1, StallTimeout: time.Hour}).Add(ctx, multipart.NewReader(body, boundary), api.NewAddParams(), func(api.AddedOutput) error { return nil })
		}()
		if _, err := client.Write(noise(7, 1<<20)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if w.leases != 1 || w.open[self] != 1 || w.open[first] != 1 {
			t.Fatalf("%d leases, destinations %v", w.leases, w.open)
		}
		create := time.Now()
		cancel()
		client.CloseWithError(io.ErrUnexpectedEOF)
		if err := <-done; err == nil {
			t.Error("the add succeeded")
		}
		if took := time.Since(create); took != 0 || w.leases != 0 || w.open[self] != 0 || w.open[first] != 0 {
			t.Errorf("after %s: %d leases, destinations %v", took, w.leases, w.open)
		}
	})
}

// Keepalives are sent while a client pauses for longer than the destinations' idle timeout.
func TestSlowAddSendsKeepalives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, first)
		var last time.Time
		var longest time.Duration
		w.hold = func(context.Context, peer.ID) error {
			if !last.IsZero() {
				longest = max(longest, time.Since(last))
			}
			last = time.Now()
			return nil
		}
		pause := readerFunc(func() error { time.Sleep(time.Hour); return io.EOF })
		body, boundary := stream(io.MultiReader(bytes.NewReader(noise(8, 4<<20)), pause, bytes.NewReader(noise(9, 4<<20))))
		err := w.adder(Config{}).Add(t.Context(), multipart.NewReader(body, boundary), api.NewAddParams(), func(api.AddedOutput) error { return nil })
		if err != nil || len(w.pins) != 1 {
			t.Errorf("%v, %d pins", err, len(w.pins))
		}
		if longest == 0 || longest > keepAlive {
			t.Errorf("a destination heard nothing for %s", longest)
		}
	})
}

// A destination with all blocks stays open until the pin is made, however long another hangs (INV-KEPT).
func TestDestinationsWaitForThePin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1, first, second)
		w.hold = func(ctx context.Context, id peer.ID) error {
			if id == second {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		_, err := w.added(t.Context(), Config{}, upload(t, tree()), api.NewAddParams())
		if err != nil || w.openAtPin[first] != 1 || w.open[first]+w.open[second] != 0 {
			t.Errorf("%v; open when the pin was made: %d; in the end: %v", err, w.openAtPin[first], w.open)
		}
	})
}

// A restarted peer forgets the add and may collect its blocks before the pin exists. One peer that
// kept them is enough (INV-KEPT).
func TestHoldersRestartBeforeThePin(t *testing.T) {
	for _, all := range []bool{false, true} {
		w := newWorld(2, first, second)
		w.broken = map[peer.ID]bool{first: true, second: all}
		out, err := w.added(t.Context(), Config{}, parts(t, part{"file", strings.NewReader("content")}), api.NewAddParams())
		if all && (!errors.Is(err, api.ErrUnknownOutcome) || len(out) > 0 || !strings.Contains(err.Error(), w.pins[0].Cid.String())) {
			t.Errorf("no peer is known to have the blocks: %v, %v", out, err)
		}
		if !all && (err != nil || len(out) != 1) {
			t.Errorf("one peer has the blocks: %v, %v", out, err)
		}
	}
}
