package dirsync

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

func rule(text string) []api.SyncRules { return []api.SyncRules{{Text: []byte(text)}} }

// command prepares a run as cluster-ctl does, on a machine that knows only the change.
func (u *user) command(change Change) (Options, error) {
	o := Options{Path: u.Path, Params: api.NewAddParams(), DryRun: u.DryRun}
	o.Params.Name, change.Pin.Name, change.Pin.Mode = u.Params.Name, u.Params.Name, api.ModeRecursive
	saved, err := Recall(u.t.Context(), u, change)
	o.Use(saved)
	o.Ignore = func(_, below string, _ bool) bool {
		return slices.ContainsFunc(saved.Ignore, func(r api.SyncRules) bool { return must(path.Match(string(r.Text), path.Base(below)))(u.t) })
	}
	return o, err
}

func (u *user) tryWith(change Change) (Result, error) {
	o, err := u.command(change)
	if err != nil {
		return Result{}, err
	}
	return Run(u.t.Context(), u, o)
}

// wantNext syncs a new version, and checks its files and copies, and the number of versions.
func (u *user) wantNext(change Change, files uint64, copies, versions int) Result {
	u.t.Helper()
	u.writeRandom(indexPage, 10)
	got := must(u.tryWith(change))(u.t)
	pin := must(u.Allocation(u.t.Context(), got.Cid))(u.t)
	kept := slices.DeleteFunc(must(u.SyncVersions(u.t.Context(), u.Params.Name))(u.t), func(v api.SyncVersion) bool { return v.Retired })
	u.expect(got.Files == files && pin.ReplicationFactorMax == copies && len(kept) == versions, fmt.Sprintf("%d versions, %+v", len(kept), pin.PinOptions), got)
	return got
}

func testSavedOptions(t *testing.T, u *user) {
	for _, name := range []string{"key.pem", "a.log", ".well-known/a"} {
		u.writeRandom(name, 10)
	}
	three := api.PinOptions{ReplicationFactorMin: 3, ReplicationFactorMax: 3, Metadata: map[string]string{"a": "b"}}
	u.wantNext(Change{Keep: new(10), Hidden: new(true), Ignore: rule("*.pem"), Pin: three}, 3, 3, 1)
	u.wantNext(Change{}, 3, 3, 2)
	u.wantNext(Change{Ignore: rule("*.log")}, 2, 3, 3)

	u.DryRun = true
	must(u.tryWith(Change{Reset: api.Reset{All: true}}))(t)
	u.DryRun = false
	if _, err := u.tryWith(Change{Pin: api.PinOptions{ReplicationFactorMin: 9}}); api.CodeOf(err) != api.CodeNotEnoughPeers {
		t.Errorf("nine copies: %v", err)
	}
	if _, err := u.tryWith(Change{Reset: api.Reset{Clear: []string{"ignored"}}}); !strings.Contains(fmt.Sprint(err), "ignore-rules-path") {
		t.Errorf("clearing an unknown option: %v", err)
	}
	got := u.wantNext(Change{}, 2, 3, 4)
	u.expect(must(u.Allocation(t.Context(), got.Cid))(t).Metadata["a"] == "b", "metadata", got)

	u.wantNext(Change{Ignore: rule("*.pem"), Reset: api.Reset{Clear: []string{"ignore", "replication"}}}, 3, 2, 5)
	u.wantNext(Change{Keep: new(6), Reset: api.Reset{All: true}}, 3, 2, 6)
	u.wantNext(Change{}, 3, 2, 6)
}

func testSavedOptionsAreGuarded(t *testing.T, u *user) {
	ctx := t.Context()
	u.wantNext(Change{Keep: new(5)}, 1, 2, 1)
	late := must(u.command(Change{Hidden: new(true)}))(t)
	u.wantNext(Change{Ignore: rule("*.pem")}, 1, 2, 2)
	if _, err := Run(ctx, u, late); !strings.Contains(fmt.Sprint(err), "another sync has changed") {
		t.Errorf("a run that began before the new rule: %v", err)
	}

	token := must(u.admin.CreateToken(ctx, api.Token{Namespace: u.namespace, Scopes: api.NewScopes(api.ScopeRead, api.ScopeAdd)}))(t)
	u.Client = must(client.New(client.Config{Addrs: []string{u.addr}, Token: token.Secret}))(t)
	fewer := must(u.command(Change{Keep: new(4)}))(t)
	_, err := Run(ctx, u, fewer)
	for _, err := range []error{err, u.SaveSyncOptions(ctx, fewer.Saved.SyncOptions)} {
		if api.CodeOf(err) != api.CodeForbidden {
			t.Errorf("a lower keep without the scope unpin: %v", err)
		}
	}

	for _, v := range must(u.SyncVersions(ctx, u.Params.Name))(t) {
		must(u.admin.In(u.namespace).Unpin(ctx, v.Cid))(t)
	}
	check(t, u.admin.RemoveNamespace(ctx, u.namespace, false))
}

// Releases up to 0.6 saved no options, like a run without Options.Saved.
func testUnsavedOptions(t *testing.T, u *user) {
	u.Keep, u.Hidden, u.Ignore = 10, true, func(_, below string, _ bool) bool { return path.Ext(below) == ".pem" }
	u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax = 3, 3
	for _, name := range []string{"a/b/key.pem", "a/b/page", "a.txt", ".well-known/a"} {
		u.writeRandom(name, 10)
		check(t, os.Chtimes(filepath.Join(u.Path, name), time.Time{}, time.Now().Add(-time.Hour)))
	}
	for range 2 {
		u.writeRandom(indexPage, 10)
		must(u.try())(t)
	}
	for cause, change := range map[string]Change{"a/b/key.pem": {Hidden: new(true)}, ".well-known": {Ignore: rule("*.pem")}} {
		_, err := u.tryWith(change)
		if _, refused := errors.AsType[RefusedError](err); !refused || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want a refusal because of %s", err, cause)
		}
	}
	got := u.wantNext(Change{Hidden: new(true), Ignore: rule("*.pem")}, 4, 3, 3)
	u.expect(strings.Contains(fmt.Sprint(got.Warnings), "all versions stay"), "the unknown keep", got)
	u.wantNext(Change{}, 4, 3, 4)
}

// The rules of a site also bind another sync that publishes it.
func testRulesOfThePublishedSync(t *testing.T, u *user) {
	must(u.CreateOwnedName(t.Context(), "www"))(t)
	u.writeRandom("key.pem", 10)
	publish := func(name string, change Change) error {
		u.Params.Name = name
		u.writeRandom(indexPage, 10)
		o := must(u.command(change))(t)
		o.Publish = "www"
		_, err := Run(t.Context(), u, o)
		return err
	}
	check(t, publish("www", Change{Ignore: rule("*.pem")}))
	if err := publish("website", Change{}); !strings.Contains(fmt.Sprint(err), `the sync "www"`) {
		t.Errorf("without the rules: %v", err)
	}
	u.wantVersions()
	check(t, publish("website", Change{Ignore: rule("*.pem")}))
}

// withoutOptions is a peer of 0.6.
type withoutOptions struct{ Cluster }

func (withoutOptions) SyncOptions(context.Context, string) (api.SyncOptions, error) {
	return api.SyncOptions{}, api.Errorf(api.CodeUnsupported, "no such route")
}

func TestOlderPeerNeedsAllOptions(t *testing.T) {
	if _, err := Recall(t.Context(), withoutOptions{}, Change{}); !strings.Contains(fmt.Sprint(err), "--replace-options") {
		t.Errorf("got %v", err)
	}
	saved := must(Recall(t.Context(), withoutOptions{}, Change{Reset: api.Reset{All: true}}))(t)
	if saved.changed || saved.Keep != 1 || saved.Warning == "" {
		t.Errorf("got %+v", saved)
	}
}
