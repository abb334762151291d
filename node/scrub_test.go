package node

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/keystore"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/internal/testing/simnode"
	"github.com/holdfast-ipfs/holdfast/internal/trackerseam"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

const (
	spindleRate = 180e6 // bytes per second
	spindleSeek = 6 * time.Millisecond
)

// spindles delays the reads of packs as spinning disks would. Each disk serves one read at a time.
type spindles struct {
	*countfs.FS
	arms     map[string]chan struct{} // by directory
	spinning atomic.Bool
}

func (s *spindles) Open(name string, options ...vfs.OpenOption) (vfs.File, error) {
	f, err := s.FS.Open(name, options...)
	if err != nil || !s.spinning.Load() || !strings.HasSuffix(name, ".car") {
		return f, err
	}
	return spindleFile{f, s, filepath.Dir(name)}, nil
}

// GetDiskUsage is constant, so that the packs are spread evenly.
func (*spindles) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{TotalBytes: 1 << 40, AvailBytes: 1 << 40}, nil
}

type spindleFile struct {
	vfs.File
	fs   *spindles
	disk string
}

func (f spindleFile) ReadAt(data []byte, at int64) (int, error) {
	f.fs.arms[f.disk] <- struct{}{}
	defer func() { <-f.fs.arms[f.disk] }()
	seeks := f.fs.Counts(f.disk).Seeks
	n, err := f.File.ReadAt(data, at)
	time.Sleep(time.Duration(f.fs.Counts(f.disk).Seeks-seeks)*spindleSeek + time.Duration(n)*time.Second/spindleRate)
	return n, err
}

// fixedPinset is a pintracker.Source that never changes. It is sorted by CID.
type fixedPinset []api.Pin

func comparePinTo(p api.Pin, c cid.Cid) int { return strings.Compare(p.Cid.KeyString(), c.KeyString()) }

func (s fixedPinset) Get(c cid.Cid) (api.Pin, bool, error) {
	if i, ok := slices.BinarySearchFunc(s, c, comparePinTo); ok {
		return s[i], true, nil
	}
	return api.Pin{}, false, nil
}

func (s fixedPinset) GetMany(cids []cid.Cid, out []api.Pin) error {
	for i, c := range cids {
		out[i], _, _ = s.Get(c)
	}
	return nil
}

func (s fixedPinset) Pins(filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for _, pin := range s {
			if comparePinTo(pin, filter.After.Cid) > 0 && !yield(pin, nil) {
				return
			}
		}
	}
}

func (fixedPinset) Changes(uint64) ([]api.Change, bool) { return nil, true }
func (fixedPinset) Changed() <-chan struct{}            { return nil }
func (fixedPinset) Applied() uint64                     { return 1 }

// scrubRig is a node with three disks and a tracker, in simulated time.
type scrubRig struct {
	*testing.T
	fs      *spindles
	dir     string
	disks   []string
	limits  nodeseam.Limits
	store   trackerseam.Store // of the running node
	pins    fixedPinset
	node    *Node
	tracker *pintracker.Tracker

	stopNode func()
}

func (r *scrubRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *scrubRig) run(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(r.Context())
	done := make(chan error, 1)
	go func() { done <- run(ctx) }()
	return func() { cancel(); r.must(<-done) }
}

func (r *scrubRig) startNode() (stop func()) {
	key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8([32]byte{}))
	r.must(err)
	id, err := peer.IDFromPrivateKey(key)
	r.must(err)
	host := simnode.NewSwarm().Enter(id, multiaddr.StringCast("/memory/1"))
	seams := &nodeseam.Seams{FS: r.fs, Key: key, Keys: keystore.NewMemKeystore(), Host: host.Libp2p(), Bitswap: host.Bitswap(),
		Remind: host.Remind, Limits: r.limits, Opened: func(n nodeseam.Node) { host.Open(n) }}
	r.node, err = New(Config{Dir: filepath.Join(r.dir, "ipfs"), Disks: r.disks, GCPeriod: -1, Cluster: nodeseam.Cluster{Seams: seams}}, testLogger())
	r.must(err)
	r.store, stop = trackerseam.StoreOf(r.node), r.run(r.node.Run)
	select {
	case <-r.node.Ready():
	case <-time.After(time.Minute):
		stop()
	}
	return stop
}

// withScrubRig pins files of the given shape, whose seeds count from 0, and finishes their packs.
func withScrubRig(t *testing.T, limits nodeseam.Limits, files int, shape gendag.File, test func(*scrubRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &scrubRig{T: t, dir: t.TempDir(), limits: limits, fs: &spindles{arms: map[string]chan struct{}{}}}
		for i := range 3 {
			disk := filepath.Join(r.dir, fmt.Sprint("pebbleds-disk", i)) // a name that flip finds
			r.must(vfs.Default.MkdirAll(disk, 0o700))
			r.disks, r.fs.arms[disk] = append(r.disks, disk), make(chan struct{}, 1)
		}
		r.fs.FS = countfs.New(vfs.Default, r.disks...)
		defer time.Sleep(time.Hour) // until Kubo's timers have run out
		stop := r.startNode()
		for shape.Seed = range uint64(files) {
			all := slices.Collect(shape.All())
			r.must(r.node.PutBlocks(t.Context(), all))
			pin := dataPin(all[len(all)-1].Cid())
			pin.Revision, pin.Allocations = 1, []peer.ID{"self"}
			r.pins = append(r.pins, pin)
		}
		stop()
		r.stopNode = r.startNode()
		defer func() { r.stopNode() }()
		slices.SortFunc(r.pins, func(a, b api.Pin) int { return comparePinTo(a, b.Cid.Cid) })
		test(r)
	})
}

func (r *scrubRig) startTracker() (stop func()) {
	var err error
	r.tracker, err = pintracker.New(pintracker.Config{Self: "self", ScrubEvery: -1},
		pintracker.Deps{Source: r.pins, Node: r.node, Peer: &trackerseam.Peer{Store: r.store, DefaultScrubRate: true}, Dir: filepath.Join(r.dir, "tracker")})
	r.must(err)
	end := r.run(r.tracker.Run)
	r.until(func() bool { return r.status().Held.Pins == uint64(len(r.pins)) })
	return func() { end(); r.must(r.tracker.Close()) }
}

func (r *scrubRig) status() api.Scrub {
	state, err := r.tracker.Scrub(api.ScrubRequest{})
	r.must(err)
	return state
}

func (r *scrubRig) until(done func() bool) {
	r.Helper()
	for began := time.Now(); ; {
		if time.Sleep(time.Second); done() {
			return
		}
		if time.Since(began) > time.Hour {
			r.Fatalf("timed out: %+v", r.status())
		}
	}
}

func (r *scrubRig) scrub() api.ScrubResult {
	r.fs.Reset()
	r.fs.spinning.Store(true)
	defer r.fs.spinning.Store(false)
	_, err := r.tracker.Scrub(api.ScrubRequest{Start: true})
	r.must(err)
	r.until(func() bool { return r.status().State == api.ScrubWaiting })
	return *r.status().Last
}

func (r *scrubRig) packs(disks ...string) (count, bytes int64) {
	for _, disk := range disks {
		paths, failed := filepath.Glob(filepath.Join(disk, "*.car"))
		for _, path := range paths {
			info, err := vfs.Default.Stat(path)
			r.must(errors.Join(failed, err))
			count, bytes = count+1, bytes+info.Size()
		}
	}
	return count, bytes
}

// A scrub reads each pack once and no leaf again. At these limits, blocks with links may be in packs too.
func TestScaleScrubReads(t *testing.T) {
	shape := gendag.File{Leaves: 1000, LeafBytes: 100}
	files := gendag.Blocks(20_000) / shape.Leaves
	withScrubRig(t, nodeseam.Limits{PackBytes: 48 << 10, LargeBlockBytes: 64}, files, shape, func(r *scrubRig) {
		defer r.startTracker()()
		store := r.node.ops.current().store
		scans := store.IndexScans()
		result, got := r.scrub(), r.fs.Counts(r.disks...)
		packs, bytes := r.packs(r.disks...)
		leaves := int64(files * shape.Leaves)
		inner, innerBytes := int64(result.Read.Blocks)-leaves, int64(result.Read.Bytes)-leaves*int64(len(shape.Leaf(0).RawData()))
		r.Logf("%d leaves, %d inner blocks, %d packs of %d bytes: %+v; database: %+v", leaves, inner, packs, bytes, got, r.fs.Counts(countfs.Rest))
		if got.Reads > packs+inner || got.BytesRead > bytes+innerBytes || got.BytesRead < bytes*99/100 || store.IndexScans() != scans {
			r.Error("the packs were not read exactly once, or the index was scanned")
		}
		if result.Read != r.status().Held || result.PinsLost > 0 {
			r.Errorf("result: %+v", result)
		}
	})
}

func TestScaleScrubRate(t *testing.T) {
	shape := gendag.File{Leaves: 16, LeafBytes: 256 << 10}
	withScrubRig(t, nodeseam.Limits{PackBytes: 8 << 20}, 24, shape, func(r *scrubRig) {
		_, bytes := r.packs(r.disks...)
		share := func(what string) float64 {
			result := r.scrub()
			share := float64(bytes) / result.Ended.Sub(result.Began).Seconds() / (3 * spindleRate)
			r.Logf("%s: %.2f of the rate of three disks, %d seeks", what, share, r.fs.Counts(r.disks...).Seeks)
			return share
		}
		stop := r.startTracker()
		if share("idle") < 0.7 {
			r.Error("too slow on an idle peer")
		}
		stopReads := r.run(func(ctx context.Context) (err error) {
			for ; err == nil && ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
				_, err = r.node.LocalBlock(r.Context(), r.pins[0].Cid.Cid)
			}
			return err
		})
		if share("beside reads") > 0.6 {
			r.Error("it does not yield to reads")
		}
		stopReads()
		stop()
		r.store.Packs = nil
		defer r.startTracker()()
		share("block by block")
	})
}

// Verified packs hide neither a corrupt leaf nor a missing one.
func TestScrubFindsLosses(t *testing.T) {
	shape := gendag.File{Leaves: 4, LeafBytes: 64 << 10}
	withScrubRig(t, nodeseam.Limits{PackBytes: 128 << 10}, 4, shape, func(r *scrubRig) {
		defer r.startTracker()()
		r.scrub()
		flip(r.T, r.dir, "car", shape.Leaf(1).RawData())
		shape.Seed++
		r.must(r.node.ops.current().store.Delete(r.Context(), blockrepo.Key(shape.Leaf(1).Cid())))
		if result := r.scrub(); result.PinsLost != 2 || len(r.node.Damaged()) != 2 {
			r.Errorf("%+v, with the damaged blocks %v", result, r.node.Damaged())
		}
	})
}

// The pin of a corrupt block is marked before the round has read all packs, and counts for the round.
func TestScrubReportsCorruptionAtOnce(t *testing.T) {
	shape := gendag.File{Leaves: 4, LeafBytes: 64 << 10}
	withScrubRig(t, nodeseam.Limits{PackBytes: 128 << 10}, 4, shape, func(r *scrubRig) {
		r.store.Packs = lingeringPacks{r.store.Packs}
		defer r.startTracker()()
		flip(r.T, r.dir, "car", shape.Leaf(1).RawData())
		if result := r.scrub(); result.PinsLost != 1 || result.Read.Pins != 3 {
			r.Errorf("%+v", result)
		}
	})
}

// lingeringPacks delays the checks of the pins.
type lingeringPacks struct{ packscrub.Packs }

func (p lingeringPacks) Verify(ctx context.Context, pass packscrub.Pass) error {
	defer time.Sleep(time.Minute)
	return p.Packs.Verify(ctx, pass)
}

// A scrub also migrates blocks that are too few for a regular move.
func TestScrubMigratesLastBlocks(t *testing.T) {
	shape := gendag.File{Leaves: 4, LeafBytes: 4 << 10}
	withScrubRig(t, nodeseam.Limits{}, 1, shape, func(r *scrubRig) {
		defer r.startTracker()()
		store, key := r.node.ops.current().store, blockrepo.Key(shape.Leaf(3).Cid())
		_, before := store.LeafSize(key)
		r.scrub()
		if _, after := store.LeafSize(key); before || !after {
			r.Errorf("in a pack before the scrub: %t, and after it: %t", before, after)
		}
	})
}
