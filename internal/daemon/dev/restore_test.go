package dev

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore/wire"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// backedUp is a snapshot of a cluster with the customers a and b, whose name and webhook belong to a.
type backedUp struct {
	dir      string
	key      *age.HybridIdentity
	snapshot api.BackupSnapshot
	a        tenant
	name     api.OwnedName
	cids     map[string]api.Cid // by the text of their file, which is also the name of their pins
}

func backUp(t *testing.T) *backedUp {
	p, ctx := startPeersWith(t, 1, freeShift(t, 1), allowLoopback)[0], t.Context()
	b := &backedUp{dir: t.TempDir(), key: must(age.GenerateHybridIdentity())(t), cids: map[string]api.Cid{}}
	b.a = newTenant(t, p, "a", api.NamespaceChange{})
	other, admin := newTenant(t, p, "b", api.NamespaceChange{}), connectAs(t, p, api.Token{})
	for text, owners := range map[string][]tenant{"only in default": {admin}, "only in a, in several blocks": {b.a}, "only in b": {other}, "shared": {b.a, other}} {
		b.cids[text] = admin.store(text)
		for _, owner := range owners {
			owner.pinAndWait(b.cids[text], api.PinOptions{Name: text})
		}
	}
	inA := adminIn(t, p, "a")
	must(inA.CreateOwnedName(ctx, "site"))(t)
	b.name = must(inA.PublishOwnedName(ctx, api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + b.cids["shared"].String()), NoPin: true}}))(t)
	must(inA.CreateWebhook(ctx, api.Webhook{URL: newWebhookReceiver(t).URL}))(t)
	b.snapshot = must(b.open(t).Backup(ctx, admin.Client, archive.BackupOptions{Recipients: []string{b.key.Recipient().String()}}))(t)
	return b
}

func (b *backedUp) open(t *testing.T) *archive.Archive {
	return must(archive.Open(t.Context(), target.Directory(vfs.Default, b.dir), archive.Options{Cache: t.TempDir(), Create: true}))(t)
}

// restore returns the failures by the text of their file.
func (b *backedUp) restore(t *testing.T, to restore.Cluster, options restore.Options) (restore.Summary, map[string]string, error) {
	reader := must(b.open(t).Read(t.Context(), b.snapshot))(t)
	defer reader.Close()
	failures := map[string]string{}
	options.Log, options.WaitTimeout = io.Discard, time.Minute
	options.Failure = func(f api.RestoreFailure) {
		subject := f.Namespace
		for text, c := range b.cids {
			if c == f.Cid {
				subject = text
			}
		}
		failures[subject] = f.Message
	}
	summary, err := restore.Run(t.Context(), reader, to, options)
	return summary, failures, err
}

func newRestoreTarget(t *testing.T) (admin tenant, all *client.Client) {
	p := startPeersWith(t, 1, freeShift(t, 1), allowLoopback)[0]
	admin = connectAs(t, p, api.Token{})
	return admin, admin.In(api.AllNamespaces)
}

func (c tenant) wantPinNames(namespace string, want ...string) {
	c.t.Helper()
	var got []string
	for _, pin := range must(collect(c.In(namespace).Allocations(c.t.Context(), api.PinFilter{})))(c.t) {
		got = append(got, pin.Name)
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		c.t.Errorf("namespace %s has the pins %q, want %q", namespace, got, want)
	}
}

func (c tenant) wantText(id api.Cid, want string) {
	c.t.Helper()
	file := must(c.ReadFile(c.t.Context(), id.String(), 0, 0))(c.t)
	defer file.Close()
	if got := must(io.ReadAll(file))(c.t); string(got) != want {
		c.t.Errorf("%s has %q, want %q", id, got, want)
	}
}

func TestRestoreOfANamespaceSkipsWhatTheSnapshotDenies(t *testing.T) {
	source, _ := newRestoreTarget(t)
	b := &backedUp{dir: t.TempDir(), cids: map[string]api.Cid{"denied": source.store("denied")}}
	newTenant(t, source.peer, "a", api.NamespaceChange{}).pinAndWait(b.cids["denied"], api.PinOptions{})
	must(source.Deny(t.Context(), b.cids["denied"], "spam"))(t)
	b.snapshot = must(b.open(t).Backup(t.Context(), source.Client, archive.BackupOptions{}))(t)
	admin, all := newRestoreTarget(t)
	if _, failures, err := b.restore(t, all, restore.Options{Into: "a", SkipTokens: true}); err != nil || !strings.Contains(failures["denied"], "denylist") {
		t.Errorf("got %v, %v; the snapshot is %+v", failures, err, b.snapshot)
	}
	admin.wantPinNames("a")
}

func TestRestore(t *testing.T) {
	b := backUp(t)
	t.Run("cluster", b.testCluster)
	t.Run("parts", b.testParts)
	t.Run("failures", b.testFailures) // damages the archive
}

// cutOff breaks off the first request with content.
type cutOff struct {
	*client.Client
	requests atomic.Int32
}

func (c *cutOff) RestoreContent(ctx context.Context, body io.Reader) (api.RestoreResult, error) {
	if c.requests.Add(1) == 1 {
		body = io.MultiReader(io.LimitReader(body, 200), iotest.ErrReader(io.ErrClosedPipe))
	}
	return c.Client.RestoreContent(ctx, body)
}

func (b *backedUp) testCluster(t *testing.T) {
	admin, all := newRestoreTarget(t)
	keys := []age.Identity{b.key}
	for want, options := range map[string]restore.Options{
		"--skip-secrets":   {RestoreTokens: true},
		"another key":      {RestoreTokens: true, Identities: []age.Identity{must(age.GenerateHybridIdentity())(t)}},
		"--restore-tokens": {Identities: keys},
		"has no pin of":    {Cids: []api.Cid{b.cids["shared"], admin.store("other")}},
		"<nil>":            {RestoreTokens: true, Identities: keys, DryRun: true},
	} {
		summary, _, err := b.restore(t, all, options)
		if !strings.Contains(fmt.Sprint(err), want) || err == nil && (summary.Pinned != 5 || summary.Bytes == 0 || summary.Secrets != 2 || summary.Space.Needed == 0) {
			t.Errorf("got %+v, %v; want %s", summary, err, want)
		}
	}
	if admin.wantPinNames("*"); len(must(collect(admin.Namespaces(t.Context())))(t)) > 1 {
		t.Fatal("a refused restore or a dry run has created a namespace")
	}

	var done, total uint64
	flaky := &cutOff{Client: all}
	options := restore.Options{RestoreTokens: true, Identities: keys, Progress: func(d, of uint64) { done, total = d, of }}
	first, failures, err := b.restore(t, flaky, options)
	if err != nil || len(failures) > 0 || first.Pinned != 5 || first.Secrets != 2 || done != total || total != first.Bytes || flaky.requests.Load() != 2 {
		t.Fatalf("got %+v, %v, %v in %d requests, with %d of %d bytes", first, failures, err, flaky.requests.Load(), done, total)
	}
	a := connectAs(t, admin.peer, b.a.token)
	a.wantPinNames("a", "only in a, in several blocks", "shared")
	a.wantText(b.cids["only in a, in several blocks"], "only in a, in several blocks")
	name := must(admin.In("a").OwnedName(t.Context(), "site"))(t)
	if name.Name != b.name.Name || name.Path != b.name.Path || name.Sequence <= b.name.Sequence {
		t.Errorf("the name was %+v, and is %+v", b.name, name)
	}
	again, failures, err := b.restore(t, all, options)
	if err != nil || len(failures) > 0 || again.Complete != 5 || again.Bytes != 0 || must(admin.In("a").OwnedName(t.Context(), "site"))(t).Sequence != name.Sequence {
		t.Errorf("the second run: %+v, %v, %v", again, failures, err)
	}
}

func (b *backedUp) testParts(t *testing.T) {
	admin, all := newRestoreTarget(t)
	restored := func(pins uint64, options restore.Options) {
		t.Helper()
		if summary, failures, err := b.restore(t, all, options); err != nil || len(failures) > 0 || summary.Pinned+summary.Complete != pins {
			t.Fatalf("%+v: got %+v, %v, %v", options, summary, failures, err)
		}
	}
	// The pin exists, and its holder is searching for the content.
	const lost = "only in default"
	must(admin.Pin(t.Context(), b.cids[lost], api.PinOptions{Name: "renamed"}))(t)
	must(admin.WaitFor(t.Context(), b.cids[lost], api.StatusPinning|api.StatusPinError, 0, time.Millisecond))(t)
	restored(1, restore.Options{Cids: []api.Cid{b.cids[lost]}})
	admin.wantPinNames("*", "renamed")
	admin.wantText(b.cids[lost], lost)

	restored(1, restore.Options{Cids: []api.Cid{b.cids["shared"]}, Into: "b"})
	admin.wantPinNames("b", "shared")
	must(admin.In("b").Pin(t.Context(), b.cids["shared"], api.PinOptions{Name: "since changed"}))(t)
	must(admin.CreateNamespace(t.Context(), "copy", api.NamespaceChange{}))(t)
	restored(2, restore.Options{From: "a", Into: "copy"})
	admin.wantPinNames("copy", "only in a, in several blocks", "shared")
	restored(2, restore.Options{Into: "b", SkipTokens: true, Identities: []age.Identity{b.key}})
	admin.wantPinNames("b", "only in b", "since changed")
	_, err := admin.Namespace(t.Context(), "a")
	wantCode(t, "the namespace that was not restored", err, api.CodeNotFound)
	if status, _ := connectAs(t, admin.peer, b.a.token).call(admin.peer.REST, "GET", "/allocations", ""); status != http.StatusUnauthorized {
		t.Errorf("a token of that namespace gets status %d", status)
	}
}

// corrupt changes the last character of a text in the packs.
func (b *backedUp) corrupt(t *testing.T, text string) {
	for _, name := range must(fs.Glob(os.DirFS(b.dir), "packs/*/*.car"))(t) {
		path := filepath.Join(b.dir, name)
		data := bytes.ReplaceAll(must(os.ReadFile(path))(t), []byte(text), []byte(text[:len(text)-1]+"?"))
		must(0, os.Remove(path))(t)
		must(0, os.WriteFile(path, data, 0o600))(t)
	}
}

// fullZone refuses the pins that require a tag.
type fullZone struct{ *client.Client }

func (c fullZone) RestoreContent(ctx context.Context, body io.Reader) (api.RestoreResult, error) {
	var read bytes.Buffer
	if request, err := wire.Read(io.TeeReader(body, &read)); err != nil || len(request.Require) > 0 {
		return api.RestoreResult{}, api.Errorf(api.CodeNoSpace, "no space")
	}
	return c.Client.RestoreContent(ctx, io.MultiReader(&read, body))
}

func (b *backedUp) testFailures(t *testing.T) {
	admin, all := newRestoreTarget(t)
	newTenant(t, admin.peer, api.DefaultNamespace, api.NamespaceChange{})
	must(admin.Deny(t.Context(), b.cids["only in b"], "spam"))(t)
	b.corrupt(t, "only in a, in se")
	summary, failures, err := b.restore(t, fullZone{all}, restore.Options{SkipSecrets: true, SkipTokens: true, Change: func(pin *api.Pin) {
		if pin.Name == "only in default" {
			pin.Require = []string{"zone=full"}
		}
	}})
	if err != nil || summary.Pinned != 2 || summary.Failures != 3 {
		t.Errorf("got %+v, %v, %v", summary, failures, err)
	}
	for text, want := range map[string]string{"only in b": "denylist", "only in a, in several blocks": "packs/", "only in default": "no space"} {
		if !strings.Contains(failures[text], want) {
			t.Errorf("%s: got %q, want %q", text, failures[text], want)
		}
	}
	admin.wantPinNames("default")
	admin.wantPinNames("a", "only in a, in several blocks", "shared")
	admin.wantPinNames("b", "shared")
}
