package dirsync

import (
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/dev"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		check(t, err)
		return value
	}
}

func eventually(t *testing.T, what string, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for !done() {
		if !backoff.Sleep(ctx, 10*time.Millisecond) {
			t.Fatalf("gave up waiting until %s", what)
		}
	}
}

// startCluster runs three peers on free ports, and returns the REST address of one.
func startCluster(t *testing.T) string { return startPeers(t, 3, t.TempDir()) }

// newLoneUser returns a user of a cluster with one peer, whose data is below dir.
func newLoneUser(t *testing.T, dir string) *user {
	u := newUser(t, startPeers(t, 1, dir), "")
	u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax = 1, 1
	return u
}

func startPeers(t *testing.T, count int, dir string) string {
	for attempt := 0; ; attempt++ {
		cluster := must(dev.New(dev.Options{Peers: count, Dir: must(os.MkdirTemp(dir, ""))(t), Shift: 12000 + 100*((os.Getpid()+7*attempt)%80),
			Environment: func(string) (string, bool) { return "", false }}))(t)
		ready, done := make(chan []dev.Peer, 1), make(chan error, 1)
		go func() { done <- cluster.Run(t.Context(), func(peers []dev.Peer) { ready <- peers }) }()
		select {
		case peers := <-ready:
			t.Cleanup(func() { check(t, <-done) })
			return peers[count/2].REST
		case err := <-done:
			if attempt == 5 {
				t.Fatal(err)
			}
		}
	}
}

// user has a namespace and a directory. It is a Cluster whose writes a test can intercept.
type user struct {
	*client.Client
	Options
	t               *testing.T
	addr, namespace string
	admin           *client.Client
	random          *rand.ChaCha8
	beforeWrite     func() error
	uploaded        uint64
	heldBack        map[api.Cid]bool // the versions that wantKept has stored
}

func newUser(t *testing.T, addr, suffix string) *user {
	u := &user{t: t, heldBack: map[api.Cid]bool{}, addr: addr, namespace: strings.ToLower(filepath.Base(t.Name())) + suffix, beforeWrite: func() error { return nil },
		admin:   must(client.New(client.Config{Addrs: []string{addr}}))(t),
		Options: Options{Path: t.TempDir(), Params: api.NewAddParams(), Keep: 1, PartBytes: 32 << 10}}
	var seed [32]byte
	copy(seed[:], t.Name())
	u.random, u.Params.Name, u.Params.Chunker = rand.NewChaCha8(seed), "site", "size-4096"
	u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax = 2, 2
	eventually(t, "the cluster has namespaces", func() bool {
		_, err := u.admin.CreateNamespace(t.Context(), u.namespace, api.NamespaceChange{})
		return api.CodeOf(err) != api.CodeUnsupported
	})
	token := must(u.admin.CreateToken(t.Context(), api.Token{Namespace: u.namespace,
		Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd, api.ScopePin, api.ScopeUnpin, api.ScopeName)}))(t)
	u.Client = must(client.New(client.Config{Addrs: []string{addr}, Token: token.Secret}))(t)
	return u
}

func (u *user) SyncUpload(ctx context.Context, pin api.SyncPin, car io.Reader) (api.AddedOutput, error) {
	if err := u.beforeWrite(); err != nil {
		return api.AddedOutput{}, err
	}
	out, err := u.Client.SyncUpload(ctx, pin, car)
	u.uploaded += out.Bytes
	return out, err
}

func (u *user) SyncDropParts(ctx context.Context, name string) error {
	if err := u.beforeWrite(); err != nil {
		return err
	}
	return u.Client.SyncDropParts(ctx, name)
}

func (u *user) PublishOwnedName(ctx context.Context, req api.NamePublish) (api.OwnedName, error) {
	if err := u.beforeWrite(); err != nil {
		return api.OwnedName{}, err
	}
	return u.Client.PublishOwnedName(ctx, req)
}

func (u *user) SyncRetire(ctx context.Context, r api.SyncRetention) ([]api.SyncVersion, error) {
	if err := u.beforeWrite(); err != nil {
		return nil, err
	}
	return u.Client.SyncRetire(ctx, r)
}

// atWrite calls f before the nth write from now.
func (u *user) atWrite(n int, f func() error) {
	u.beforeWrite = func() error {
		if n--; n == 0 {
			return f()
		}
		return nil
	}
}

func (u *user) write(name string, data []byte) {
	at := filepath.Join(u.Path, name)
	check(u.t, os.MkdirAll(filepath.Dir(at), 0o700))
	check(u.t, os.WriteFile(at, data, 0o600))
}

func (u *user) writeRandom(name string, size int) []byte {
	data := make([]byte, size)
	must(u.random.Read(data))(u.t)
	u.write(name, data)
	return data
}

func (u *user) add(onlyHash bool) (root api.Cid) {
	params := u.Params
	params.OnlyHash = onlyHash
	check(u.t, u.AddPaths(u.t.Context(), client.Files{Paths: []string{u.Path}, Recursive: true, Hidden: u.Hidden}, params,
		func(out api.AddedOutput) error { root = out.Cid; return nil }))
	return root
}

func (u *user) try() (Result, error) { return Run(u.t.Context(), u, u.Options) }

// sync checks that a run gives the CID of an add, and that all its blocks can be read.
func (u *user) sync() Result {
	u.t.Helper()
	result := must(u.try())(u.t)
	if want := u.add(true); result.Cid != want {
		u.t.Fatalf("sync gives %s, and add %s, with %+v", result.Cid, want, u.Options)
	}
	car := must(u.ReadArchive(u.t.Context(), result.Cid.String(), api.ArchiveCAR))(u.t)
	defer car.Close()
	must(io.Copy(io.Discard, car))(u.t)
	return result
}

func (u *user) wantVersions(want ...api.Cid) {
	u.t.Helper()
	eventually(u.t, "only the expected versions are left", func() bool {
		return slices.EqualFunc(must(u.SyncVersions(u.t.Context(), u.Params.Name))(u.t), want,
			func(v api.SyncVersion, c api.Cid) bool { return v.Cid == c && !v.Retired })
	})
}

func (u *user) expect(ok bool, what string, result Result) {
	u.t.Helper()
	if !ok {
		u.t.Errorf("%s: unexpected result %+v, with %d bytes uploaded", what, result, u.uploaded)
	}
}
