package sim

import (
	"context"
	"errors"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/ipfs/boxo/keystore"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/testing/countfs"
	"github.com/holdfast-ipfs/holdfast/internal/testing/gendag"
	"github.com/holdfast-ipfs/holdfast/internal/testing/simnode"
	"github.com/holdfast-ipfs/holdfast/node"
	"github.com/holdfast-ipfs/holdfast/pintracker"
)

// fixedPinset is a pinset of generated files, by binary CID.
type fixedPinset map[string]gendag.File

const fixedHolder = peer.ID("holder")

func (s fixedPinset) Get(c cid.Cid) (api.Pin, bool, error) {
	if _, ok := s[c.KeyString()]; !ok {
		return api.Pin{}, false, nil
	}
	return api.Pin{Cid: api.NewCid(c), Type: api.TypeData, Revision: 1, Allocations: []peer.ID{fixedHolder},
		PinOptions: api.PinOptions{Mode: api.ModeRecursive}}, true, nil
}

func (s fixedPinset) GetMany(cids []cid.Cid, pins []api.Pin) error {
	for i, c := range cids {
		pins[i], _, _ = s.Get(c)
	}
	return nil
}

func (s fixedPinset) Pins(api.PinFilter) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for _, key := range slices.Sorted(maps.Keys(s)) {
			if pin, _, _ := s.Get(cid.MustParse([]byte(key))); !yield(pin, nil) {
				return
			}
		}
	}
}

func (fixedPinset) Changes(uint64) ([]api.Change, bool) { return nil, true }
func (fixedPinset) Changed() <-chan struct{}            { return nil }
func (fixedPinset) Applied() uint64                     { return 1 }

// diskPeer is an embedded node with four counted disks, and its tracker. Fetches generate the missing blocks.
type diskPeer struct {
	*node.Node
	t       *testing.T
	pinset  fixedPinset
	tracker *pintracker.Tracker
	fs      *countfs.FS
	disks   []string
	hang    atomic.Pointer[chan struct{}] // calls to the second disk wait for it
	running errgroup.Group

	fetches, fetchedBytes atomic.Int64
}

func (p *diskPeer) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *diskPeer) missing(pin api.Pin) []blocks.Block {
	return slices.DeleteFunc(slices.Collect(p.pinset[pin.Cid.KeyString()].All()), func(b blocks.Block) bool {
		has, err := p.Has(p.t.Context(), []cid.Cid{b.Cid()})
		return err == nil && has[0]
	})
}

func (p *diskPeer) Fetch(ctx context.Context, pin api.Pin, _ []peer.AddrInfo, progress func(blocks, bytes uint64), more func(context.Context) error) error {
	if p.fetches.Add(1) > int64(len(p.pinset)) { // the first fetches find all their blocks
		missing := p.missing(pin)
		for _, b := range missing {
			p.fetchedBytes.Add(int64(len(b.RawData())))
		}
		if err := p.PutBlocks(ctx, missing); err != nil {
			return err
		}
	}
	return p.Node.Fetch(ctx, pin, nil, progress, more)
}

func (p *diskPeer) startNode(ctx context.Context, limits nodeseam.Limits) {
	dir := p.t.TempDir()
	for _, name := range []string{"a", "b", "c", "d"} {
		p.disks = append(p.disks, filepath.Join(dir, "disk-"+name))
		p.must(os.Mkdir(p.disks[len(p.disks)-1], 0o700))
	}
	p.fs = countfs.New(errorfs.Wrap(vfs.Default, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if hang := p.hang.Load(); hang != nil && strings.HasPrefix(op.Path, p.disks[1]) {
			<-*hang
		}
		return nil
	})), p.disks...)
	self, err := identity(0, "ipfs")
	p.must(err)
	id, err := peer.IDFromPrivateKey(self.Key)
	p.must(err)
	host := simnode.NewSwarm().Enter(id, multiaddr.StringCast("/memory/1"))
	seams := &nodeseam.Seams{FS: nodeFS{p.fs, new(atomic.Bool)}, Key: self.Key, Keys: keystore.NewMemKeystore(), Host: host.Libp2p(),
		Bitswap: host.Bitswap(), Remind: host.Remind, Limits: limits, Opened: func(n nodeseam.Node) { host.Open(n) }}
	p.Node, err = node.New(node.Config{Dir: filepath.Join(dir, "ipfs"), Disks: p.disks, GCPeriod: -1, Cluster: nodeseam.Cluster{Seams: seams}}, nil)
	p.must(err)
	p.running.Go(func() error { return p.Run(ctx) })
	select {
	case <-p.Ready():
	case <-time.After(time.Minute):
		p.must(p.running.Wait())
	}
}

// pinFiles stores files like file, and has the tracker pin them.
func (p *diskPeer) pinFiles(ctx context.Context, file gendag.File, files int) {
	for i := range files {
		file.Seed = uint64(i)
		all := slices.Collect(file.All())
		p.must(p.PutBlocks(ctx, all))
		p.pinset[all[len(all)-1].Cid().KeyString()] = file
	}
	var err error
	p.tracker, err = pintracker.New(pintracker.Config{Self: fixedHolder, ScrubEvery: -1},
		pintracker.Deps{Source: p.pinset, Node: p, FS: vfs.NewMem(), Dir: "tracker"})
	p.must(err)
	p.running.Go(func() error { return errors.Join(p.tracker.Run(ctx), p.tracker.Close()) })
	p.wait(5 * time.Minute)
}

// wait checks the disks for a while, as the disk monitor does.
func (p *diskPeer) wait(period time.Duration) {
	for end := time.Now().Add(period); time.Now().Before(end); time.Sleep(2 * time.Second) {
		p.CheckDisks()
	}
}

// damaged returns the number of pins that lack blocks. Exactly the others must be reported as pinned.
func (p *diskPeer) damaged() (count int64) {
	p.t.Helper()
	for pin := range p.pinset.Pins(api.PinFilter{}) {
		status, _, err := p.tracker.Status(pin.Cid.Cid)
		p.must(err)
		missing := len(p.missing(pin))
		if count += int64(min(missing, 1)); (missing == 0) != (status.Status == api.StatusPinned) {
			p.t.Fatalf("a pin that lacks %d blocks is %s", missing, status.Status)
		}
	}
	return count
}

// stall makes the second disk hang for 100 s, of which during gets the end, and lets it return.
func (p *diskPeer) stall(during func()) {
	resume := make(chan struct{})
	p.hang.Store(&resume)
	p.wait(100 * time.Second)
	func() { defer close(resume); during() }()
	p.wait(10 * time.Minute)
}

// A stall that ends costs nothing. A lost disk costs a read of each inner block, and the repair of only the pins
// that had blocks on it. (INV-DISK, INV-PINNED)
func TestScaleLostDisk(t *testing.T) {
	for name, c := range map[string]struct {
		file   gendag.File
		files  int
		limits nodeseam.Limits
	}{
		"many blocks": {gendag.File{Leaves: 100, LeafBytes: 64}, gendag.Blocks(20_000) / 100, nodeseam.Limits{PackBytes: 40 << 10, LargeBlockBytes: 64, LostBlocks: 100}},
		"real leaves": {gendag.File{Leaves: 6, LeafBytes: 256 << 10}, 24, nodeseam.Limits{PackBytes: 2 << 20, LostBlocks: 10}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, stop := context.WithCancel(t.Context())
				p := &diskPeer{t: t, pinset: fixedPinset{}}
				defer func() { stop(); p.must(p.running.Wait()); time.Sleep(time.Hour) }()
				p.startNode(ctx, c.limits)
				p.pinFiles(ctx, c.file, c.files)
				p.checkCosts(c.limits.LargeBlockBytes == 0)
			})
		})
	}
}

func (p *diskPeer) checkCosts(realLeaves bool) {
	t, pins := p.t, int64(len(p.pinset))
	cost := func(what string, fault func()) (fetches, blocksRead int64) {
		p.fs.Reset()
		fetches, verified := p.fetches.Load(), p.Stats().Verified
		fault()
		fetches, blocksRead = p.fetches.Load()-fetches, int64(p.Stats().Verified-verified)
		t.Logf("%s: %d of %d pins queued, %d bytes fetched, %d blocks read; disks %+v; database %+v",
			what, fetches, pins, p.fetchedBytes.Load(), blocksRead, p.fs.Counts(p.disks...), p.fs.Counts(countfs.Rest))
		return fetches, blocksRead
	}
	if fetches, read := cost("stall", func() { p.stall(func() {}) }); fetches+read > 0 || p.fs.Counts(p.disks...).Lists > 0 {
		t.Error("the stall had a cost")
	}
	var damaged int64
	p.stall(func() { damaged = p.damaged() })
	fetches, read := cost("loss", func() {
		p.must(os.RemoveAll(p.disks[1]))
		p.wait(10 * time.Minute)
	})
	if damaged == 0 || damaged == pins || fetches != damaged || read > pins+damaged {
		t.Errorf("%d pins had blocks on the disk", damaged)
	}
	if realLeaves && p.fs.Counts().BytesRead > p.fetchedBytes.Load()/10 {
		t.Error("beyond what was lost, more than a tenth as much was read")
	}
	if left := p.damaged(); left > 0 || len(p.tracker.Conditions()) > 0 {
		t.Errorf("%d pins still lack blocks, and the alerts are %+v", left, p.tracker.Conditions())
	}
}
