package adder

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"mime/multipart"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/dag"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
)

// tenant is a world with the namespace acme.
type tenant struct {
	*world
	namespace api.Namespace
	reserved  uint64
	scratch   *scratch.Dir
	current   *api.Namespace // replaces namespace at the next consistent read

	allocatedFor api.Caller // the caller of the last Allocate
}

func newTenant(quota api.Quota, usage api.NamespaceUsage) *tenant {
	return &tenant{world: newWorld(1, first), namespace: api.Namespace{Name: "acme", Quota: quota, Usage: usage}}
}

func (w *tenant) ReadAt(context.Context, api.ReadPoint) (uint64, error) {
	if w.current != nil {
		w.namespace = *w.current
	}
	return 0, nil
}

func (w *tenant) Pin(ctx context.Context, request api.PinRequest) (api.PinResult, error) {
	request.By = api.CallerOf(ctx)
	return w.world.Pin(ctx, request)
}

func (w *tenant) Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error) {
	w.allocatedFor = api.CallerOf(ctx)
	return w.world.Allocate(ctx, options)
}

func (w *tenant) adder() *Adder {
	a := w.world.adder(Config{}).WithCluster(w)
	a.deps.Peer.Scratch = w.scratch
	a.deps.Namespace = func(name string) (api.Namespace, bool) { return w.namespace, name == "acme" }
	a.deps.Reserved = func(context.Context) uint64 { return w.reserved }
	return a
}

func actingIn(t *testing.T, namespace string) context.Context {
	return api.WithCaller(t.Context(), api.Caller{Namespace: namespace})
}

func (w *tenant) add(ctx context.Context, upload *multipart.Reader, params api.AddParams) error {
	return w.adder().Add(ctx, upload, params, func(api.AddedOutput) error { return nil })
}

// walkedSize returns the size that a holder reports for root.
func (w *tenant) walkedSize(t *testing.T, root cid.Cid) uint64 {
	t.Helper()
	walk, err := dag.NewWalk(root, -1)
	if err != nil {
		t.Fatal(err)
	}
	for c, more := walk.Next(); more; c, more = walk.Next() {
		b, inline := dag.Identity(c)
		if !inline {
			b, _ = blocks.NewBlockWithCid(w.stores[first][c], c)
		}
		if err := walk.Visit(b); err != nil {
			t.Fatal(err)
		}
	}
	_, size := walk.Progress()
	return size
}

// repetitiveTree returns files and directories that share many blocks.
func repetitiveTree(random *rand.Rand, depth int) files.Directory {
	entries := map[string]files.Node{}
	for _, name := range []string{"a", "b", "c"}[:1+random.IntN(3)] {
		if depth > 0 && random.IntN(2) == 0 {
			entries[name] = repetitiveTree(random, depth-1)
			continue
		}
		var data []byte
		for range random.IntN(12) {
			data = append(data, noise(random.Uint64N(3), 64)...)
		}
		entries[name] = file(append(data, "tail"[:random.IntN(5)]...))
	}
	return dir(entries)
}

func TestRootsAreChargedWhatHoldersReport(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		params := api.NewAddParams()
		params.Chunker, params.CidVersion, params.RawLeaves, params.Wrap = "size-64", random.IntN(2), random.IntN(2) == 0, random.IntN(2) == 0
		params.Layout = []string{"balanced", "trickle"}[random.IntN(2)]
		params.Unixfs = api.UnixfsParams{FileLinks: 3, DirectoryLinks: random.IntN(3), Inline: random.IntN(3) == 0, InlineLimit: 60}
		w := newTenant(api.Quota{}, api.NamespaceUsage{})
		if err := w.add(actingIn(t, "acme"), upload(t, repetitiveTree(random, 2)), params); err != nil || len(w.pins) == 0 {
			t.Fatalf("seed %d: %v, %d pins", seed, err, len(w.pins))
		}
		for _, pin := range w.pins {
			if want := w.walkedSize(t, pin.Cid.Cid); pin.Size != want || pin.By.Namespace != "acme" {
				t.Errorf("seed %d: %q is charged %d bytes, want acme and %d", seed, pin.By.Namespace, pin.Size, want)
			}
		}
	}
}

func TestRootsOfACARAreChargedSeparately(t *testing.T) {
	root, one, two := sample()
	params := api.NewAddParams()
	params.Format, params.ManyRoots = "car", true
	archive := func() *multipart.Reader {
		return parts(t, part{"a", bytes.NewReader(carOf([]cid.Cid{root.Cid(), one.Cid()}, root, one, two, one))})
	}
	total := uint64(len(root.RawData()) + 3*len("one"))
	w := newTenant(api.Quota{MaxBytes: total, MaxPins: 2}, api.NamespaceUsage{})
	if err := w.add(actingIn(t, "acme"), archive(), params); err != nil || len(w.pins) != 2 || w.pins[0].Size+w.pins[1].Size != total {
		t.Errorf("with the exact quota: %v, pins %+v", err, w.pins)
	}
	for _, quota := range []api.Quota{{MaxBytes: total - 1}, {MaxPins: 1}} {
		w := newTenant(quota, api.NamespaceUsage{})
		if err := w.add(actingIn(t, "acme"), archive(), params); !errors.Is(err, api.ErrOverQuota) || len(w.pins) > 0 {
			t.Errorf("quota %+v: %v, pins %+v", quota, err, w.pins)
		}
	}
}

// largeFile is a form with a file of 64 MiB that counts the bytes read from it.
type largeFile struct {
	random *rand.ChaCha8
	read   int
}

func (e *largeFile) Read(p []byte) (int, error) {
	e.read += len(p)
	return e.random.Read(p)
}

func (e *largeFile) form() *multipart.Reader {
	e.random = rand.NewChaCha8([32]byte{})
	head := "--x\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n"
	return multipart.NewReader(io.MultiReader(strings.NewReader(head), io.LimitReader(e, 64<<20)), "x")
}

func TestUploadStopsAtTheQuota(t *testing.T) {
	for _, noPin := range []bool{false, true} {
		w := newTenant(api.Quota{MaxBytes: 5 << 20}, api.NamespaceUsage{Bytes: 2 << 20})
		w.reserved = 1 << 20
		params, body := api.NewAddParams(), &largeFile{}
		params.NoPin = noPin
		err := w.add(actingIn(t, "acme"), body.form(), params)
		if !errors.Is(err, api.ErrOverQuota) || !strings.Contains(err.Error(), "has 2.0 MiB (2097152 bytes) left") {
			t.Errorf("no-pin %v: %v", noPin, err)
		}
		if body.read > 2<<20+600<<10 || len(w.pins) > 0 || w.leases != 0 || w.open[first] != 0 {
			t.Errorf("no-pin %v: read %d bytes; %d pins, %d leases, %d streams", noPin, body.read, len(w.pins), w.leases, w.open[first])
		}
	}
}

func TestRefusedBeforeTheBodyIsRead(t *testing.T) {
	w := newTenant(api.Quota{MaxPins: 3}, api.NamespaceUsage{Pins: 3})
	for namespace, want := range map[string]api.Code{"acme": api.CodeOverQuota, "removed": api.CodeNotFound} {
		body := &largeFile{}
		if err := w.add(actingIn(t, namespace), body.form(), api.NewAddParams()); api.CodeOf(err) != want || body.read > 0 {
			t.Errorf("%s: %v after %d bytes", namespace, err, body.read)
		}
	}
}

// waitingVersion is a pinset in which one version of acme waits for copies of its successor.
type waitingVersion struct{}

func (waitingVersion) NewestClaims(context.Context, api.PinFilter) iter.Seq2[api.Claim, error] {
	return func(func(api.Claim, error) bool) {}
}

func (waitingVersion) ReplacedClaims() iter.Seq2[api.Claim, error] {
	return func(yield func(api.Claim, error) bool) { yield(api.Claim{Namespace: "acme", Fallback: true}, nil) }
}

func TestWaitingVersionLeavesRoomForAnUpload(t *testing.T) {
	for pins, want := range map[uint64]api.Code{2: "", 3: api.CodeOverQuota} {
		n := api.Namespace{Name: "acme", Quota: api.Quota{MaxPins: 2}, Usage: api.NamespaceUsage{Pins: pins}}
		q := quota{namespace: n.Name, pins: true}
		q.deps.Namespace, q.deps.Peer.Pinset = func(string) (api.Namespace, bool) { return n, true }, waitingVersion{}
		if err := q.checkReplica(t.Context(), 0, 1); api.CodeOf(err) != want {
			t.Errorf("with %d pins: %v, want the code %q", pins, err, want)
		}
	}
}

func TestAddsThatAFullNamespaceAllows(t *testing.T) {
	full := func() *tenant { return newTenant(api.Quota{MaxPins: 1, MaxBytes: 100}, api.NamespaceUsage{Pins: 1}) }
	body := func(size int) *multipart.Reader { return parts(t, part{"f", bytes.NewReader(noise(1, size))}) }
	onlyHash, noPin := api.NewAddParams(), api.NewAddParams()
	onlyHash.OnlyHash, noPin.NoPin = true, true
	if err := full().add(actingIn(t, "acme"), body(1000), onlyHash); err != nil {
		t.Errorf("only-hash: %v", err)
	}
	if err := full().add(actingIn(t, "acme"), body(10), noPin); err != nil {
		t.Errorf("no-pin: %v", err)
	}
	w := full()
	if err := w.add(t.Context(), body(1000), api.NewAddParams()); err != nil || w.pins[0].Size != 0 {
		t.Errorf("default namespace: %v, pins %+v", err, w.pins)
	}
	w = full()
	w.current = &api.Namespace{Name: "acme"}
	if err := w.add(actingIn(t, "acme"), body(1000), api.NewAddParams()); err != nil {
		t.Errorf("after a change that this peer had not applied: %v", err)
	}
}

// The preference for this peer is a user allocation, which the leader refuses from a token.
func TestTokenCanAddNearThisPeer(t *testing.T) {
	w, params := newTenant(api.Quota{}, api.NamespaceUsage{}), api.NewAddParams()
	params.Near = true
	caller := api.Caller{Namespace: "acme", Token: "id", Scopes: api.NewScopes(api.ScopeAdd)}
	if err := w.add(api.WithCaller(t.Context(), caller), parts(t, part{"f", strings.NewReader("x")}), params); err != nil {
		t.Fatal(err)
	}
	if !w.allocatedFor.May(api.ScopeAdmin) || w.allocatedFor.In() != "acme" || w.pins[0].By != caller {
		t.Errorf("allocated for %+v, pinned by %+v", w.allocatedFor, w.pins[0].By)
	}
}

func TestCheck(t *testing.T) {
	badChunker := api.NewAddParams()
	badChunker.Chunker = "none"
	for _, c := range []struct {
		params   api.AddParams
		size     uint64
		allocate error
		want     api.Code
	}{
		{api.NewAddParams(), 100, nil, ""},
		{api.NewAddParams(), 101, nil, api.CodeOverQuota},
		{badChunker, 1, nil, api.CodeInvalid},
		{api.NewAddParams(), 1, api.ErrOverQuota, api.CodeOverQuota},
		{api.NewAddParams(), 1, api.ErrNotEnoughPeers, ""},
	} {
		w := newTenant(api.Quota{MaxBytes: 100}, api.NamespaceUsage{})
		w.allocate = c.allocate
		if err := w.adder().Check(actingIn(t, "acme"), c.params, c.size); api.CodeOf(err) != c.want {
			t.Errorf("%d bytes, allocation error %v: got %v, want %q", c.size, c.allocate, err, c.want)
		}
	}
}
