package dirsync

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/content/dagbuild"
)

// wantOutcome checks that a dry run and then the real run end with code, which is "" for success.
func (u *user) wantOutcome(what string, code api.Code) (dry, actual Result) {
	u.t.Helper()
	options := u.Options
	options.DryRun = true
	dry, predicted := Run(u.t.Context(), u, options)
	actual, err := u.try()
	if api.CodeOf(predicted) != code || api.CodeOf(err) != code || !dry.Cid.Defined() {
		u.t.Errorf("%s: want %q; the dry run of %s gives %v, and the real run %v", what, code, dry.Cid, predicted, err)
	}
	return dry, actual
}

func testScopes(t *testing.T, u *user) {
	must(u.CreateOwnedName(t.Context(), "www"))(t)
	must(u.CreateOwnedName(t.Context(), "unpinned"))(t)
	must(u.PublishOwnedName(t.Context(), api.NamePublish{Label: "unpinned",
		NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + u.add(true).String()), NoPin: true}}))(t)
	for _, c := range []struct {
		scopes           string
		keep             int
		publish, missing string
	}{
		{"read", 0, "", "add"},
		{"read,add", 1, "", ""}, // there is no version to unpin yet
		{"read,add", 1, "", "unpin"},
		{"read,add", 2, "", ""},
		{"read,add,pin", 0, "www", "name"},
		{"read,add,name", 0, "www", "pin"},
		{"read,add,name", 0, "unpinned", ""},
	} {
		token := must(u.admin.CreateToken(t.Context(), api.Token{Namespace: u.namespace, Scopes: must(api.ParseScopes(c.scopes))(t)}))(t)
		u.Client, u.Keep, u.Publish = must(client.New(client.Config{Addrs: []string{u.addr}, Token: token.Secret}))(t), c.keep, c.publish
		if u.writeRandom("f", 100); c.missing == "" {
			u.wantOutcome(fmt.Sprint(c), "")
			u.wantOutcome(fmt.Sprint(c, " unchanged"), "")
			continue
		}
		u.uploaded = 0
		u.wantOutcome(fmt.Sprint(c), api.CodeForbidden)
		if got, err := u.try(); u.uploaded > 0 || got.Cid.Defined() != (c.missing == "unpin") || !strings.Contains(fmt.Sprint(err), "scope "+c.missing) {
			t.Errorf("%v: scanned %s, and got %v", c, got.Cid, err)
		}
	}
}

func testPrediction(t *testing.T, u *user) {
	limit := func(bytes, pins uint64) {
		must(u.admin.UpdateNamespace(t.Context(), u.namespace, api.NamespaceChange{MaxBytes: &bytes, MaxPins: &pins}))(t)
	}
	u.writeRandom("f", 80<<10)
	u.atWrite(2, func() error { return errors.New("killed") })
	if _, err := u.try(); err == nil {
		t.Fatal("the run was not interrupted")
	}
	limit(90<<10, 1)
	u.wantOutcome("it fits only without its parts", "")
	u.wantOutcome("unchanged in a full namespace", "")
	u.write("g", nil)
	limit(90<<10, 0)
	u.wantOutcome("bytes", api.CodeOverQuota)
	limit(0, 1)
	u.wantOutcome("pins", api.CodeOverQuota)
	limit(0, 0)
	for _, what := range []string{"new version", "existing version"} {
		u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax = 4, 4
		u.wantOutcome(what, api.CodeNotEnoughPeers)
		u.Params.ReplicationFactorMin = 2
		u.wantOutcome(what, "")
	}
}

func testTrashInQuota(t *testing.T, u *user) {
	must(u.admin.UpdateNamespace(t.Context(), u.namespace, api.NamespaceChange{MaxPins: new(uint64(2)), TrashSeconds: new(uint64(86400))}))(t)
	for range 2 {
		u.writeRandom("f", 100)
		u.wantVersions(u.sync().Cid)
	}
	u.writeRandom("f", 100)
	u.wantOutcome("one version and a retired one in the trash", "")
	u.writeRandom("f", 100)
	must(u.Unpin(t.Context(), u.sync().Cid))(t)
	u.writeRandom("f", 100)
	u.sync()
	u.writeRandom("f", 100)
	u.wantOutcome("one version and an unpinned one in the trash", api.CodeOverQuota)
}

func testWeakerOptions(t *testing.T, u *user) {
	u.writeRandom("f", 100)
	u.sync()
	owner, params := u.Client, u.Params
	token := must(u.admin.CreateToken(t.Context(), api.Token{Namespace: u.namespace, Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd)}))(t)
	u.Client = must(client.New(client.Config{Addrs: []string{u.addr}, Token: token.Secret}))(t)
	u.Params.ExpireIn = time.Hour
	u.wantOutcome("an expiry without unpin", api.CodeForbidden)
	u.Params = params
	u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax = 1, 1
	u.wantOutcome("fewer copies without unpin", api.CodeForbidden)
	u.Client, u.Params.Protect = owner, true
	u.wantOutcome("fewer copies", "")
	u.Params.ExpireIn = time.Hour
	u.wantOutcome("an expiry for a protected version", api.CodeProtected)
}

func testCancelled(t *testing.T, u *user) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	u.Retrying = func(err error) { t.Errorf("announced a retry after %v", err) }
	u.atWrite(1, func() error { cancel(); return api.Errorf(api.CodeUnknownOutcome, "no answer") })
	if _, err := Run(ctx, u, u.Options); err == nil {
		t.Error("the run succeeded")
	}
}

func testChangedOptions(_ *testing.T, u *user) {
	u.sync()
	p := &u.Params
	for i, step := range []struct {
		changed bool
		change  func()
	}{
		{true, func() { p.ReplicationFactorMax = 3 }},
		{true, func() { p.ReplicationFactorMin, p.ReplicationFactorMax = 0, 0 }},
		{false, func() {}},
		{true, func() { p.ReplicationFactorMax = 1 }},
		{false, func() {}},
		{true, func() { p.Metadata = map[string]string{"a": "b"} }},
		{false, func() {}},
		{true, func() { p.ExpireIn = time.Hour }},
		{true, func() { p.ExpireIn = 2 * time.Hour }},
		{true, func() { p.ExpireIn = 0 }},
		{true, func() { p.Protect = true }},
		{false, func() { p.Protect = false }},
		{false, func() { p.Metadata = nil; u.write("f", nil) }},
	} {
		step.change()
		dry, actual := u.wantOutcome(fmt.Sprint("step ", i), "")
		for _, result := range []Result{dry, actual} {
			u.expect(result.OptionsChanged == step.changed, fmt.Sprint("step ", i), result)
		}
	}
}

func testReservedMetadata(t *testing.T, u *user) {
	u.Params.Metadata = map[string]string{"holdfast-sync-version": "7"}
	if got, err := u.try(); api.CodeOf(err) != api.CodeInvalid || got.Cid.Defined() {
		t.Errorf("scanned %s, and got %v", got.Cid, err)
	}
}

func TestScanErrorsAreLocal(t *testing.T) {
	t.Chdir(t.TempDir())
	defer must(net.Listen("unix", "app.sock"))(t).Close()
	format := must(dagbuild.NewFormat(api.NewAddParams()))(t)
	for path, want := range map[string]string{".": "app.sock", "absent": "absent"} {
		_, err := scan(t.Context(), Options{Path: path}, &format, time.Time{})
		if e := api.AsError(err); e.Err == nil || !strings.HasPrefix(e.Message, "cannot sync: ") || !strings.Contains(e.Message, want) {
			t.Errorf("%s: %#v", path, e)
		}
	}
}
