package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// usage is what a stopped peer may leave behind in its process.
type usage struct {
	goroutines, files int
	heap              int64 // reachable bytes
}

func currentUsage(t *testing.T) usage {
	t.Helper()
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skipf("this machine does not tell which files are open: %v", err)
	}
	var mem runtime.MemStats
	runtime.GC()
	runtime.GC() // frees what the first run finalized
	runtime.ReadMemStats(&mem)
	return usage{runtime.NumGoroutine(), len(open), int64(mem.HeapAlloc)}
}

// Repeated starts and stops leak nothing.
func TestStartsAndStops(t *testing.T) {
	slow.Test(t)
	dir := filepath.Join(t.TempDir(), "peer")
	if _, err := datadir.Bootstrap(dir); err != nil {
		t.Fatal(err)
	}
	if err := datadir.WriteSettings(dir, map[string]any{"peername": "again", "ipfs.public": false}); err != nil {
		t.Fatal(err)
	}
	round := 0
	run := func(times int) usage {
		for range times {
			round++
			if err := runWith(t, dir, nil, func(d *Daemon) error {
				if err := d.WaitMembers(t.Context(), []peer.ID{d.ID()}); err != nil {
					return err
				}
				_, err := d.cluster.Pin(t.Context(), api.PinRequest{Cid: numbered(t, round%5), RequestID: fmt.Sprint(round)})
				return err
			}); err != nil {
				t.Fatal(err)
			}
		}
		return currentUsage(t)
	}
	rounds := 45
	if raceEnabled || testing.Short() {
		rounds = 10
	}
	first := run(5) // warm up once-per-process state
	// Kubo v0.43.2 never closes the provider query manager of a node, which holds the node.
	const kubos = 3
	kubosHeap := int64(1 << 20)
	if pebbleUsesHeap {
		kubosHeap = 5 << 20 // its last memtables take 3 MiB
	}
	limit := usage{goroutines: first.goroutines + kubos*rounds + 5, files: first.files + 3, heap: first.heap + int64(rounds)*kubosHeap}
	now := run(rounds)
	for tries := 0; now.goroutines > limit.goroutines || now.files > limit.files || now.heap > limit.heap; tries++ {
		if tries == 200 || !backoff.Sleep(t.Context(), 20*time.Millisecond) {
			var running strings.Builder
			_ = pprof.Lookup("goroutine").WriteTo(&running, 1) // cannot fail
			t.Fatalf("after 5 rounds %+v, after %d more %+v\n%s", first, rounds, now, running.String())
		}
		now = currentUsage(t)
	}
	t.Logf("after 5 rounds %+v, after %d more %+v", first, rounds, now)
}
