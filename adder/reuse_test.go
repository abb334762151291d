package adder

import (
	"bytes"
	"context"
	"hash/crc32"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/reuse"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
	"github.com/holdfast-ipfs/holdfast/internal/storage/writeowner"
)

// reusing is a tenant's world whose peers report their blocks. first and second hold the pin old, a
// file of 64 KiB. Without a preference, an add goes to self and third.
type reusing struct {
	*tenant
	t             *testing.T
	old           api.Pin
	older, hung   peer.ID // lacks the calls; never finishes a survey
	moved, asks   atomic.Int64
	statusQueries int
	caller        api.Caller
	sameName      int // how often a listing repeats old
}

func newReusing(t *testing.T) *reusing {
	w := &reusing{tenant: newTenant(api.Quota{}, api.NamespaceUsage{}), t: t, caller: api.CallerOf(actingIn(t, "acme"))}
	params := smallChunks()
	params.UserAllocations = []peer.ID{first, second}
	w.old = api.Pin{Cid: w.mustAdd(noise(1, 64<<10), params).Cid, Allocations: params.UserAllocations}
	w.pins = nil
	return w
}

func smallChunks() api.AddParams {
	params := api.NewAddParams()
	params.Chunker = "size-1024"
	return params
}

func (w *reusing) Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error) {
	if len(options.Require) > 0 && !api.CallerOf(ctx).May(api.ScopeAdmin) {
		return api.Placement{}, api.Errorf(api.CodeForbidden, "omit require")
	}
	peers := slices.Concat(options.UserAllocations, options.Prefer, affinity.Of(ctx), []peer.ID{self, third})
	w.placement.Peers = slices.DeleteFunc(peers, func(id peer.ID) bool { return id == "gone" })[:2]
	return w.tenant.Allocate(ctx, options)
}

func (w *reusing) AllocationIn(_ context.Context, namespace string, c api.Cid) (api.Pin, error) {
	if namespace != "acme" || c != w.old.Cid {
		return api.Pin{}, api.ErrNotFound
	}
	return w.old, nil
}

func (w *reusing) Allocations(_ context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return func(yield func(api.Pin, error) bool) {
		for range w.sameName {
			if filter.Namespace != "acme" || !filter.Selects(w.old) || !yield(w.old, nil) {
				return
			}
		}
	}
}

func (w *reusing) Pin(ctx context.Context, request api.PinRequest) (api.PinResult, error) {
	result, err := w.tenant.Pin(ctx, request)
	result.Pin.ReplicationFactorMin, result.Pin.ReplicationFactorMax = 2, 2
	return result, err
}

func (w *reusing) Allocation(context.Context, api.Cid) (api.Pin, error) {
	return api.Pin{}, api.ErrNotFound
}

// Status reports that the holders of the last pin have fetched it.
func (w *reusing) Status(context.Context, api.Cid, bool) (api.GlobalPinInfo, error) {
	w.statusQueries++
	info := api.GlobalPinInfo{Allocations: w.pins[len(w.pins)-1].Allocations, PeerMap: map[string]api.PinInfoShort{}}
	for _, id := range info.Allocations {
		info.PeerMap[id.String()] = api.PinInfoShort{Status: api.StatusPinned}
	}
	return info, nil
}

// run adds one file or CAR, and counts the bytes that it reads from peers and sends to them.
func (w *reusing) run(content []byte, params api.AddParams) (root api.AddedOutput, err error) {
	w.moved.Store(0)
	w.asks.Store(0)
	a, all := w.adder(), []peer.ID{self, first, second, third}
	a = a.WithCluster(w)
	a.config.BatchBytes = 8 << 10
	a.deps.Reuse = &reuse.Peers{Up: func() []peer.ID { return all }, At: func(id peer.ID) reuse.Peer {
		return askedPeer{reuse.Server{Node: disk{w.world, id}, Pinned: func(cid.Cid) bool { return false }}, w, id}
	}}
	a.deps.Open = func(ctx context.Context, id peer.ID) (Destination, error) {
		d, err := w.openDestination(ctx, id)
		return &bufferedStream{Destination: d, w: w, to: id, lease: writeowner.RemoteOf(ctx)}, err
	}
	a.deps.Block = func(ctx context.Context, c cid.Cid) ([]byte, error) {
		for _, id := range all {
			if data, err := (disk{w.world, id}).LocalBlock(ctx, c); err == nil {
				w.moved.Add(int64(len(data)))
				return data, nil
			}
		}
		return nil, api.ErrNotFound
	}
	err = a.Add(api.WithCaller(w.t.Context(), w.caller), parts(w.t, part{"f", bytes.NewReader(content)}), params, func(o api.AddedOutput) error {
		root = o
		return nil
	})
	return root, err
}

func (w *reusing) mustAdd(content []byte, params api.AddParams) api.AddedOutput {
	w.t.Helper()
	root, err := w.run(content, params)
	if err != nil {
		w.t.Fatal(err)
	}
	return root
}

// delta returns a CAR of one block that links to the old pin, and the parameters of an update.
func (w *reusing) delta() ([]byte, api.AddParams) {
	root, params := block(w.t, cid.DagCBOR, multihash.SHA2_256, cborLink(w.old.Cid.Cid)), api.NewAddParams()
	params.Format, params.PinUpdate = "car", w.old.Cid
	return carOf([]cid.Cid{root.Cid()}, root), params
}

// lose removes the nth leaf of the old pin from some peers.
func (w *reusing) lose(n int, from ...peer.ID) {
	for _, id := range from {
		maps.DeleteFunc(w.stores[id], func(_ cid.Cid, data []byte) bool { return bytes.Contains(data, noise(1, 64<<10)[n<<10:][:1024]) })
	}
}

// bufferedStream writes nothing until it is drained or flushed.
type bufferedStream struct {
	Destination
	w       *reusing
	to      peer.ID
	lease   *writeowner.Remote
	pending []api.Block
}

func (s *bufferedStream) Put(_ context.Context, batch []api.Block) error {
	for _, b := range batch {
		s.w.moved.Add(int64(len(b.Data)))
	}
	s.pending = append(s.pending, batch...)
	return nil
}

func (s *bufferedStream) Drain() error {
	s.lease.Set(leaseOn(s.to))
	return s.Destination.Put(s.w.t.Context(), s.pending)
}

// leaseOn returns the ID that a peer gives to its block stream.
func leaseOn(id peer.ID) writeowner.ID { return writeowner.ID(crc32.ChecksumIEEE([]byte(id))) }

func (s *bufferedStream) Flush() error {
	if err := s.Drain(); err != nil {
		return err
	}
	return s.Destination.Flush()
}

type askedPeer struct {
	reuse.Server
	w  *reusing
	id peer.ID
}

// checkLease fails unless a call names the lease of the stream to its peer (INV-KEPT).
func (p askedPeer) checkLease(lease writeowner.ID) {
	if lease != leaseOn(p.id) {
		p.w.t.Errorf("%s is asked under lease %d", p.id, lease)
	}
}

func (p askedPeer) Keep(ctx context.Context, lease writeowner.ID, cids []api.Cid) ([]bool, error) {
	p.checkLease(lease)
	if p.w.asks.Add(1); p.id == p.w.older {
		return nil, api.Errorf(api.CodeUnsupported, "unknown method")
	}
	return p.Server.Keep(ctx, lease, cids)
}

func (p askedPeer) Survey(ctx context.Context, survey reuse.Survey) iter.Seq2[reuse.Finding, error] {
	switch p.checkLease(survey.Lease); p.id {
	case p.w.older:
		return func(yield func(reuse.Finding, error) bool) {
			yield(reuse.Finding{}, api.Errorf(api.CodeUnsupported, "unknown method"))
		}
	case p.w.hung:
		<-ctx.Done()
	}
	return p.Server.Survey(ctx, survey)
}

// disk is the node of one peer.
type disk struct {
	w  *world
	id peer.ID
}

func (d disk) LocalBlock(_ context.Context, c cid.Cid) ([]byte, error) {
	d.w.mu.Lock()
	defer d.w.mu.Unlock()
	if data, ok := d.w.stores[d.id][c]; ok {
		return data, nil
	}
	return nil, api.ErrNotFound
}

func (d disk) Has(ctx context.Context, cids []cid.Cid) (has []bool, _ error) {
	for _, c := range cids {
		_, err := d.LocalBlock(ctx, c)
		has = append(has, err == nil)
	}
	return has, nil
}

func (d disk) PutBlocks(context.Context, []blocks.Block) error { return nil }

// A destination counts as a copy only if its survey was complete. Otherwise the add waits for it. (INV-COPIES)
func TestDeltaCAR(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*reusing, *api.AddParams)
		most   int64 // bytes moved
		waits  bool
	}{
		"update":             {func(*reusing, *api.AddParams) {}, 100, false},
		"without pin-update": {func(_ *reusing, p *api.AddParams) { p.PinUpdate = api.Cid{} }, 100, false},
		"one lacks a block":  {func(w *reusing, _ *api.AddParams) { w.lose(3, second) }, 100, true},
		"each lacks a block": {func(w *reusing, _ *api.AddParams) { w.lose(3, first); w.lose(9, second) }, 3300, true},
		"an older holder":    {func(w *reusing, _ *api.AddParams) { w.older = second }, 100, true},
		"a removed holder":   {func(w *reusing, _ *api.AddParams) { w.old.Allocations = []peer.ID{"gone", first} }, 100, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newReusing(t)
			car, params := w.delta()
			c.change(w, &params)
			root := w.mustAdd(car, params)
			if w.moved.Load() > c.most || root.Copies != 2 || root.Allocations[0] != first || (w.statusQueries > 0) != c.waits {
				t.Errorf("moved %d bytes and asked for the status %d times: %+v", w.moved.Load(), w.statusQueries, root)
			}
			if pin, size := w.pins[0], w.walkedSize(t, root.Cid.Cid); pin.Size != size || pin.Options.PinUpdate != params.PinUpdate {
				t.Errorf("the size is %d, and the request %+v", size, pin)
			}
		})
	}
}

// The CAR links to blocks on first and second that are no pin of the caller.
func TestDeltaCARHidesWhereOtherNamespacesBlocksAre(t *testing.T) {
	token, usual, holders := api.Caller{Token: "id", Scopes: api.NewScopes(api.ScopeAdd)}, []peer.ID{self, third}, []peer.ID{first, second}
	for name, c := range map[string]struct {
		change func(*reusing)
		want   []peer.ID
		copied bool
	}{
		"a customer":             {func(*reusing) {}, usual, true},
		"a token of default":     {func(w *reusing) { w.caller = token }, usual, true},
		"an administrator":       {func(w *reusing) { w.caller = api.Caller{} }, holders, false},
		"a destination has them": {func(w *reusing) { w.stores[third] = maps.Clone(w.stores[first]) }, usual, false},
		"an own pin of the name": {func(w *reusing) { w.sameName = 1 }, holders, false},
		"many pins of the name":  {func(w *reusing) { w.sameName = maxSameName + 1 }, usual, true},
	} {
		w := newReusing(t)
		car, params := w.delta()
		params.PinUpdate, params.Name, w.old.Cid, w.old.Name = api.Cid{}, "site", api.Cid{}, "site"
		c.change(w)
		if root := w.mustAdd(car, params); !slices.Equal(root.Allocations, c.want) || (w.moved.Load() > 100) != c.copied {
			t.Errorf("%s: moved %d bytes to %q, want %q", name, w.moved.Load(), root.Allocations, c.want)
		}
	}
}

func TestTokenInheritsOptionsThatItCannotAskFor(t *testing.T) {
	w := newReusing(t)
	car, params := w.delta()
	w.caller.Token, w.old.Require = "id", []string{"disk=ssd"}
	w.mustAdd(car, params)
	params.Require = []string{"disk=hdd"}
	for _, params.Local = range []bool{false, true} {
		if _, err := w.run(car, params); api.CodeOf(err) != api.CodeForbidden || w.moved.Load() > 0 {
			t.Errorf("local=%t: moved %d bytes: %v", params.Local, w.moved.Load(), err)
		}
	}
}

func TestReuseYieldsToLocal(t *testing.T) {
	w := newReusing(t)
	car, params := w.delta()
	params.Local = true
	if root := w.mustAdd(car, params); root.Allocations[0] != self || len(w.stores[self]) != 66 {
		t.Errorf("a local add stored %d blocks here: %+v", len(w.stores[self]), root)
	}
	if got := w.pins[0].Affinity; !slices.Equal(got, w.old.Allocations) {
		t.Errorf("the other replicas prefer %q", got)
	}
}

func TestDeltaCARIsCopiedIfNoSurveyIsComplete(t *testing.T) {
	w := newReusing(t)
	car, params := w.delta()
	w.older, params.UserAllocations = self, []peer.ID{third, self}
	params.NoPin = true // so nobody fetches
	if root := w.mustAdd(car, params); root.Copies != 2 || len(w.stores[self]) != 66 || len(w.stores[third]) != 66 {
		t.Errorf("the destinations have %d and %d blocks: %+v", len(w.stores[self]), len(w.stores[third]), root)
	}
}

func TestRefusedUpdates(t *testing.T) {
	failFlush := func(id peer.ID, put int) error {
		if id == first && put < 0 {
			return api.ErrUnavailable
		}
		return nil
	}
	for want, c := range map[string]struct {
		change func(*reusing)
		code   api.Code
	}{
		"pin-update":          {func(w *reusing) { w.old.Cid = api.Cid{} }, api.CodeNotFound},
		"recursively":         {func(w *reusing) { w.old.Mode = api.ModeDirect }, api.CodeInvalid},
		"CAR is incomplete":   {func(w *reusing) { w.lose(3, first, second) }, api.CodeInvalid},
		"max-bytes":           {func(w *reusing) { w.namespace.Quota.MaxBytes = 60 << 10 }, api.CodeOverQuota},
		"which the CAR omits": {func(w *reusing) { w.lose(3, second); w.fault = failFlush }, api.CodeUnavailable},
	} {
		w := newReusing(t)
		car, params := w.delta()
		c.change(w)
		if _, err := w.run(car, params); api.CodeOf(err) != c.code || !strings.Contains(err.Error(), want) || len(w.pins) > 0 || w.moved.Load() > 100 {
			t.Errorf("%s: %v, with %d pins and %d bytes moved", want, err, len(w.pins), w.moved.Load())
		}
	}
}

func TestStalledSurveyDropsTheDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newReusing(t)
		w.hung = first
		car, params := w.delta()
		params.NoPin = true
		if root := w.mustAdd(car, params); !slices.Equal(root.Allocations, []peer.ID{second}) {
			t.Errorf("%+v", root)
		}
	})
}

func TestUnchangedUpdateKeepsItsLifetime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, params := newReusing(t), smallChunks()
		w.old.Timestamp, w.old.ExpireAt, params.PinUpdate = time.Now().Add(-time.Hour), time.Now().Add(time.Hour), w.old.Cid
		w.mustAdd(noise(1, 64<<10), params)
		if got := w.pins[0].Options; got.PinUpdate.Defined() || time.Until(got.ExpireAt) != 2*time.Hour || w.moved.Load() > 0 {
			t.Errorf("moved %d bytes: %+v", w.moved.Load(), got)
		}
	})
}

func TestRepeatedAddSendsWhatIsLacking(t *testing.T) {
	for older, most := range map[peer.ID]int64{"": 9 << 10, second: 74 << 10} {
		w, params, content := newReusing(t), smallChunks(), noise(1, 64<<10)
		w.older, params.UserAllocations = older, w.old.Allocations
		w.lose(40, first)
		content[0]++
		w.mustAdd(content, params)
		if w.moved.Load() > most || len(w.stores[first]) != 67 || len(w.stores[second]) != 67 {
			t.Errorf("older %q: moved %d bytes; the holders have %d and %d blocks", older, w.moved.Load(), len(w.stores[first]), len(w.stores[second]))
		}
	}
}

func TestNewContentCausesFewQuestions(t *testing.T) {
	for size, most := range map[int]int64{4 << 10: 0, 4 << 20: 60} { // half a batch, and over 512
		w := newReusing(t)
		if w.mustAdd(noise(2, size), smallChunks()); w.asks.Load() > most {
			t.Errorf("%d questions for %d bytes", w.asks.Load(), size)
		}
	}
}
