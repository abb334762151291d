package files

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
)

// The empty MFS of a new repository does not mean that the old repository's files were deleted.
func TestLostRepository(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		w.do(func() { w.complete[tree(1)], w.complete[tree(2)], w.complete[tree(3)] = true, true, true })
		stop := w.run(t, Config{Self: "self"})
		w.write(1)
		time.Sleep(time.Minute)
		w.expect(t, "written", 1)
		stop()

		w.do(func() { w.repo, w.root = "second", cid.Undef })
		var log bytes.Buffer
		stop = w.runLogged(t, Config{Self: "self"}, slog.New(slog.NewTextHandler(&log, nil)))
		time.Sleep(time.Hour)
		w.expect(t, "the repository was lost", 1)
		w.write(2)
		time.Sleep(time.Hour)
		w.expect(t, "files in the new one", 1, 2)
		w.write(3)
		time.Sleep(time.Hour)
		w.expect(t, "and others", 1, 3)
		w.do(func() { w.root = cid.Undef })
		time.Sleep(time.Hour)
		w.expect(t, "these were deleted", 1)
		for _, way := range []string{"ipfs files cp /ipfs/" + tree(1).String() + " /restored", "cluster-ctl pin rm " + tree(1).String()} {
			if n := strings.Count(log.String(), way); n != 1 {
				t.Errorf("the log says %q %d times: %s", way, n, log.String())
			}
		}

		w.write(1)
		time.Sleep(time.Hour)
		w.expect(t, "all put back as it was", 1)
		w.do(func() { w.root = cid.Undef })
		time.Sleep(time.Hour)
		w.expect(t, "and deleted here")
		stop()

		w.do(func() { w.repo = "third" })
		w.write(2)
		stop = w.run(t, Config{Self: "self"})
		time.Sleep(time.Hour)
		stop()
		w.do(func() { w.repo = "fourth" })
		stop = w.run(t, Config{Self: "self", Off: true})
		time.Sleep(time.Hour)
		w.expect(t, "turned off in a new repository", 2)
		stop()
	})
}

// A root that only its own peer has does not supersede roots that other peers have.
func TestWriterIsNoCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		defer w.run(t, Config{Self: "self"})()
		w.do(func() { w.complete[tree(1)] = true })
		w.write(1)
		time.Sleep(time.Minute)
		w.write(2)
		time.Sleep(time.Hour)
		w.expect(t, "nobody else has the second", 1, 2)
		w.write(1)
		time.Sleep(time.Minute)
		w.expect(t, "the change was undone", 1)
		w.write(2)
		time.Sleep(time.Minute)
		w.do(func() { w.at[tree(2)] = []peer.ID{"b"} })
		time.Sleep(time.Hour)
		w.expect(t, "one of two others has it", 1, 2)
		w.do(func() { w.complete[tree(2)] = true })
		time.Sleep(time.Hour)
		w.expect(t, "all have it", 2)

		w.do(func() { w.holders = []peer.ID{"self"} })
		w.write(3)
		time.Sleep(time.Hour)
		w.expect(t, "there is no other holder", 3)

		w.do(func() { w.holders, w.complete[tree(4)] = []peer.ID{"self", "none"}, true })
		w.write(4)
		time.Sleep(time.Hour)
		w.expect(t, "there is one again", 4)
		w.do(func() { w.holders = []peer.ID{"self"} })
		w.write(5)
		time.Sleep(time.Hour)
		w.expect(t, "which holds the former tree alone", 4, 5)
	})
}

// An unreachable holder may have the only other copy. Few old roots stay pinned meanwhile, however
// often MFS changes.
func TestHolderDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		defer w.run(t, Config{Self: "self"})()
		w.do(func() { w.complete[tree(1)] = true })
		w.write(1)
		time.Sleep(time.Minute)
		w.do(func() { w.down = "c" })
		for n := 2; n < 20; n++ {
			w.write(n)
			time.Sleep(time.Minute)
		}
		w.expect(t, "the other has none of the new ones", 1, 18, 19)
		w.do(func() { w.at[tree(18)] = []peer.ID{"b"} })
		for n := 20; n < 30; n++ {
			w.write(n)
			time.Sleep(time.Minute)
		}
		w.expect(t, "the other has a later one", 1, 18, 28, 29)
		w.do(func() { w.down, w.complete[tree(29)] = "", true })
		time.Sleep(time.Hour)
		w.expect(t, "all have the newest", 29)
	})
}

// While the only other peer is down, new roots are allocated to this peer alone.
func TestOnlyOtherHolderDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		w.holders, w.complete[tree(1)] = []peer.ID{"self", "none"}, true
		defer w.run(t, Config{Self: "self"})()
		for n := 1; n <= 4; n++ {
			w.write(n)
			time.Sleep(time.Minute)
			w.do(func() { w.holders, w.down = []peer.ID{"self"}, "none" })
		}
		w.expect(t, "only the first survives the loss of this peer", 1, 4)
	})
}
