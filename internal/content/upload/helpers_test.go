package upload

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// world is a cluster in memory, with the namespaces acme and other.
type world struct {
	mu         sync.Mutex
	tokens     map[string]api.StoredToken
	namespaces map[string]api.Namespace
	added      []addition
	peers      []*testPeer                 // the members
	beforePin  func(context.Context) error // may be nil
}

// addition is a successful add.
type addition struct {
	by     api.Caller
	params api.AddParams
	names  []string
	data   []byte // of all files
}

func newWorld() *world {
	return &world{namespaces: map[string]api.Namespace{"acme": {Name: "acme"}, "other": {Name: "other"}},
		tokens: map[string]api.StoredToken{"acme": {}, "other": {}}}
}

func (w *world) PutAPIToken(_ context.Context, token api.StoredToken) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tokens[token.ID] = token
	return nil
}

func (w *world) RemoveAPIToken(_ context.Context, id string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if _, ok := w.tokens[id]; !ok {
		return api.ErrNotFound
	}
	delete(w.tokens, id)
	return nil
}

func (w *world) ReadAt(context.Context, api.ReadPoint) (uint64, error) { return 0, nil }

func (w *world) APIToken(id string) (api.StoredToken, bool, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	token, ok := w.tokens[id]
	return token, ok, nil
}

func (w *world) Namespace(name string) (api.Namespace, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n, ok := w.namespaces[name]
	return n, ok
}

func (w *world) Check(ctx context.Context, params api.AddParams, size uint64) error {
	n, _ := w.Namespace(api.CallerOf(ctx).In())
	if left, limited := n.BytesLeft(); limited && size > left {
		return api.Errorf(api.CodeOverQuota, "no space left")
	}
	if params.Chunker == "none" || len(params.HashFun) > 20 {
		return api.Errorf(api.CodeInvalid, "invalid chunker")
	}
	return nil
}

func (w *world) Add(ctx context.Context, body *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error {
	a := addition{by: api.CallerOf(ctx), params: params}
	for {
		part, err := body.NextPart()
		if err == io.EOF {
			break
		}
		if err != nil {
			return api.Errorf(api.CodeInvalid, "read upload: %v", err)
		}
		data, err := io.ReadAll(part)
		if err != nil {
			return api.Errorf(api.CodeInvalid, "read upload: %v", err)
		}
		name, _ := url.QueryUnescape(part.FileName())
		a.names, a.data = append(a.names, name), append(a.data, data...)
	}
	if w.beforePin != nil {
		if err := w.beforePin(ctx); err != nil {
			return err
		}
	}
	w.mu.Lock()
	w.added = append(w.added, a)
	w.mu.Unlock()
	return emit(api.AddedOutput{Name: a.names[0], Cid: cidOf(a.data), Size: uint64(len(a.data)), Copies: 2, Warning: "keeps its form"})
}

// inBubble is synctest.Test, with time at the end for the goroutine that tusd keeps after a request.
func inBubble(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Second)
		test(t)
	})
}

func cidOf(data []byte) api.Cid {
	hash, _ := multihash.Sum(data, multihash.SHA2_256, -1)
	return api.NewCid(cid.NewCidV1(cid.Raw, hash))
}

func noise(n int) []byte {
	out := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(out)
	return out
}

// testPeer serves the REST API. The header As names the caller's token, which is also its namespace.
type testPeer struct {
	t         *testing.T
	world     *world
	id        peer.ID
	downSince time.Time // zero while other peers can reach it
	fs        *vfs.MemFS
	free      uint64 // bytes of disk space
	log       bytes.Buffer
	service   *Service
	handler   http.Handler
}

func (w *world) peer(t *testing.T) *testPeer {
	p := &testPeer{t: t, world: w, fs: vfs.NewCrashableMem(), free: 1 << 40}
	p.id = peer.ID(cidOf([]byte{byte(len(w.peers))}).Hash())
	w.peers = append(w.peers, p)
	p.open()
	return p
}

func (p *testPeer) open() {
	p.t.Helper()
	logger := slog.New(slog.NewTextHandler(&p.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	var err error
	p.service, err = Open(Deps{FS: p.fs, Dir: "/uploads", Cluster: p.world, Pinset: p.world, Adder: p.world, Parse: restapi.ParseAddQuery,
		Self: p.id, Members: p.world.members, View: p.world.view, Remote: p.world,
		DiskSpace: func() (uint64, uint64, error) { return p.free, 0, nil }, Logger: logger})
	if err != nil {
		p.t.Fatal(err)
	}
	p.handler = restapi.New(&fake.Service{}, p.world, restapi.Config{Uploads: p.service, Logger: logger})
}

// crash restarts the peer with only the data that was synced.
func (p *testPeer) crash() {
	p.fs = p.fs.CrashClone(vfs.CrashCloneCfg{})
	p.open()
}

func (p *testPeer) files() []string {
	names, _ := p.fs.List("/uploads")
	return names
}

func (p *testPeer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if name := r.Header.Get("As"); name != "" {
		r = r.WithContext(api.WithCaller(r.Context(), api.Caller{Namespace: name, Token: name, Scopes: api.NewScopes(api.ScopeAdd)}))
	}
	p.handler.ServeHTTP(w, r)
}

type result struct{ *httptest.ResponseRecorder }

// do sends a request as acme. headers are pairs of name and value.
func (p *testPeer) do(method, target string, body io.Reader, headers ...string) result {
	r := httptest.NewRequestWithContext(p.t.Context(), method, target, body)
	r.Header.Set("As", "acme")
	r.Header.Set("Tus-Resumable", tusVersion)
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	return result{w}
}

// want checks the status of a response and, for an error, its code.
func (r result) want(t *testing.T, status int, code api.Code) result {
	t.Helper()
	var body struct{ Reason api.Code }
	_ = json.Unmarshal(r.Body.Bytes(), &body)
	if r.Code != status || body.Reason != code {
		t.Fatalf("got %s, want %d %s", r, status, code)
	}
	return r
}

func (r result) String() string { return fmt.Sprintf("%d %s", r.Code, r.Body) }

// unsized hides the length of a body.
func unsized(data []byte) io.Reader { return io.MultiReader(bytes.NewReader(data)) }
