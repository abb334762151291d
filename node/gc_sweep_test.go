package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/keystore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/internal/testing/simnode"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// gcRig is a node on seams, in simulated time.
type gcRig struct {
	*testing.T
	config Config
	fs     vfs.FS
	limits nodeseam.Limits
	node   *Node
	stop   func()
}

func withGCRig(t *testing.T, test func(*gcRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &gcRig{T: t, config: Config{Dir: filepath.Join(t.TempDir(), "ipfs"), GCPeriod: -1}, fs: vfs.Default, stop: func() {}}
		defer time.Sleep(time.Hour) // until Kubo's timers have run out
		defer func() { r.stop() }()
		test(r)
	})
}

func (r *gcRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// start stops the node if it runs, and starts another on its repository.
func (r *gcRig) start() {
	r.stop()
	key, _, err := crypto.GenerateEd25519Key(rand.NewChaCha8([32]byte{}))
	r.must(err)
	id, err := peer.IDFromPrivateKey(key)
	r.must(err)
	host := simnode.NewSwarm().Enter(id, multiaddr.StringCast("/memory/1"))
	r.config.Cluster.Seams = &nodeseam.Seams{FS: r.fs, Key: key, Keys: keystore.NewMemKeystore(),
		Host: host.Libp2p(), Bitswap: host.Bitswap(), Remind: host.Remind, Limits: r.limits, Opened: func(n nodeseam.Node) { host.Open(n) }}
	r.node, err = New(r.config, testLogger())
	r.must(err)
	ctx, cancel := context.WithCancel(r.Context())
	ended := make(chan error, 1)
	go func() { ended <- r.node.Run(ctx) }()
	r.stop = cancel
	select {
	case <-r.node.Ready():
		r.stop = func() { cancel(); r.must(<-ended) }
	case err := <-ended:
		r.Fatal(err)
	}
	synctest.Wait()
}

// put stores a file and returns its pin.
func (r *gcRig) put(file gendag.File) (pin api.Pin) {
	var batch []blocks.Block
	for b := range file.All() {
		if pin, batch = dataPin(b.Cid()), append(batch, b); len(batch) == 4096 {
			r.must(r.node.PutBlocks(r.Context(), batch))
			batch = nil
		}
	}
	r.must(r.node.PutBlocks(r.Context(), batch))
	return pin
}

// expect checks that all blocks of a file are stored, or none.
func (r *gcRig) expect(file gendag.File, stored bool) {
	r.Helper()
	for b := range file.All() {
		if has, err := r.node.Has(r.Context(), []cid.Cid{b.Cid()}); err != nil || has[0] != stored {
			r.Fatalf("a block of file %d is stored: %v, %v", file.Seed, has, err)
		}
	}
}

// slowRemovals takes a seek for each removal.
type slowRemovals struct{ blockstore.GCBlockstore }

func (s slowRemovals) DeleteBlock(ctx context.Context, c cid.Cid) error {
	time.Sleep(10 * time.Millisecond)
	return s.GCBlockstore.DeleteBlock(ctx, c)
}

func TestGCBlocksWritersBriefly(t *testing.T) {
	for name, test := range map[string]struct {
		lease, burst, leader time.Duration // of a slow writer; to list a new pin; of each listing
		longest              time.Duration
	}{
		"slow disk":     {longest: time.Second},
		"slow writer":   {lease: 30 * time.Second, longest: time.Second},
		"many new pins": {burst: 3 * time.Minute, longest: time.Second},
		"far leader":    {leader: 300 * time.Millisecond, longest: time.Second},
		"slow leader":   {leader: time.Second, longest: 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withGCRig(t, func(r *gcRig) {
				garbage, late := gendag.File{Seed: 1, Leaves: 1000, LeafBytes: 16}, gendag.File{Seed: 2, Leaves: 200, LeafBytes: 16}
				var pin api.Pin
				calls, listed := 0, false
				r.config.Wanted = always(func(ctx context.Context, keep func(api.Pin) bool) error {
					if calls++; calls > 1 && !listed {
						listed = gclock.Sleep(ctx, test.burst) == nil && keep(pin)
					}
					return gclock.Sleep(ctx, test.leader)
				})
				r.start()
				r.put(garbage)
				pin = r.put(late)
				core := r.node.ops.current().core
				core.Blockstore = slowRemovals{core.Blockstore}
				release, err := r.node.gcLock.Lease(r.Context(), "add", 0)
				r.must(err)
				time.AfterFunc(test.lease, release)
				longest := r.longestWaitInGC()
				if r.Logf("a writer waited %s", longest); longest >= test.longest {
					r.Fail()
				}
				r.expect(garbage, false)
				r.expect(late, true)
			})
		})
	}
}

func (r *gcRig) longestWaitInGC() (longest time.Duration) {
	ctx, cancel := context.WithCancel(r.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer cancel()
	writer.Go(func() {
		for gclock.Sleep(ctx, time.Millisecond) == nil {
			begun := time.Now()
			if release, err := r.node.gcLock.Lease(ctx, "write", 0); err == nil {
				release()
			}
			longest = max(longest, time.Since(begun))
		}
	})
	r.must(r.node.GC(ctx, nil))
	cancel()
	writer.Wait()
	return longest
}

// The root of a wanted pin arrives during the sweep, and links to blocks that were garbage until then. (INV-KEPT)
func TestGCFollowsArrivedBlocks(t *testing.T) {
	withGCRig(t, func(r *gcRig) {
		old := gendag.File{Seed: 1, Leaves: 10, LeafBytes: 16}
		var root blocks.Block
		listed := false
		r.config.Wanted = always(func(_ context.Context, keep func(api.Pin) bool) error {
			for i := 0; i < 100 && !listed; i++ {
				keep(dataPin(blocks.NewBlock(fmt.Append(nil, i)).Cid()))
			}
			listed = listed || keep(dataPin(root.Cid()))
			return nil
		})
		r.start()
		root = protobufBlock(r.T, r.put(old).Cid.Cid)
		release, err := r.node.HoldOff(r.Context())
		r.must(err)
		ended := make(chan error, 1)
		go func() { ended <- r.node.GC(r.Context(), nil) }()
		time.Sleep(time.Second)
		r.must(r.node.PutBlocks(r.Context(), []blocks.Block{root}))
		release()
		r.must(<-ended)
		r.expect(old, true)
	})
}

// Beside slow writes that always overlap, a run makes its brief attempts at the lock only once.
func TestGCBesideOverlappingWrites(t *testing.T) {
	withGCRig(t, func(r *gcRig) {
		garbage := gendag.File{Seed: 1, Leaves: 1000, LeafBytes: 16}
		r.start()
		r.put(garbage)
		core := r.node.ops.current().core
		core.Blockstore = slowRemovals{core.Blockstore}
		ctx, cancel := context.WithCancel(r.Context())
		var writers sync.WaitGroup
		defer writers.Wait()
		defer cancel()
		writers.Go(func() {
			for gclock.Sleep(ctx, 70*time.Millisecond) == nil {
				if release, err := r.node.gcLock.Lease(ctx, "write", 0); err == nil {
					time.AfterFunc(time.Second, release)
				}
			}
		})
		time.Sleep(time.Second)
		begun := time.Now()
		r.must(r.node.GC(ctx, nil))
		if r.Logf("10 s of removals took %s", time.Since(begun)); time.Since(begun) > 90*time.Second {
			r.Fail()
		}
		r.expect(garbage, false)
	})
}

// The sweep outlasts a failed listing of the pins, but removes nothing before one succeeds. (INV-KEPT)
func TestGCOutlastsFailedCatchUp(t *testing.T) {
	for _, recovers := range []bool{true, false} {
		withGCRig(t, func(r *gcRig) {
			garbage, late := gendag.File{Seed: 1, Leaves: 1000, LeafBytes: 16}, gendag.File{Seed: 2, Leaves: 200, LeafBytes: 16}
			var pin api.Pin
			calls := 0
			r.config.Wanted = always(func(ctx context.Context, keep func(api.Pin) bool) error {
				switch calls++; {
				case calls == 1:
					return gclock.Sleep(ctx, gcUpdateInterval)
				case calls == 2:
					keep(pin)
				case recovers:
					return nil
				}
				return api.ErrUnavailable
			})
			r.start()
			r.put(garbage)
			pin = r.put(late)
			if err := r.node.GC(r.Context(), nil); (err == nil) != recovers {
				r.Fatalf("the leader returns: %v; GC: %v", recovers, err)
			}
			r.expect(garbage, !recovers)
			r.expect(late, true)
		})
	}
}
