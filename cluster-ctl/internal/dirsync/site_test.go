package dirsync

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// wantUnpublished checks that a run fails, and neither stores nor publishes anything.
func (u *user) wantUnpublished(cause string) {
	u.t.Helper()
	ctx := u.t.Context()
	current := func() []api.SyncVersion {
		return slices.DeleteFunc(must(u.SyncVersions(ctx, u.Params.Name))(u.t), func(v api.SyncVersion) bool { return v.Retired || v.Part })
	}
	versions, target := current(), must(u.OwnedName(ctx, u.Publish))(u.t).Path
	if _, err := u.try(); err == nil || !strings.Contains(err.Error(), cause) {
		u.t.Errorf("got %v, want an error with %q", err, cause)
	}
	if after := current(); !slices.EqualFunc(after, versions, func(a, b api.SyncVersion) bool { return a.Cid == b.Cid }) {
		u.t.Errorf("%s: the versions changed from %v to %v", cause, versions, after)
	}
	if after := must(u.OwnedName(ctx, u.Publish))(u.t).Path; after != target {
		u.t.Errorf("%s: the name moved from %q to %q", cause, target, after)
	}
}

func testBrokenSite(t *testing.T, u *user) {
	u.Publish = must(u.CreateOwnedName(t.Context(), "www"))(t).Label
	u.writeRandom(indexPage, 10)
	u.write("_redirects", []byte("/old /new 301!\n"))
	u.wantUnpublished("forced redirects")
	u.write("404.html", []byte("absent"))
	u.write("_redirects", []byte("/old /index.html 301\n/a/:page /:page 404\n/* /404.html 404\n"))
	u.expect(u.sync().Published != "", "valid rules", Result{})

	for _, u.DryRun = range []bool{true, false} {
		check(t, u.remove(indexPage))
		u.wantUnpublished("index.html is missing")
		u.writeRandom(indexPage, 10)
	}
	u.Force = true
	for rules, cause := range map[string]string{"/old": "missing 'to'", "/* /gone.html 404": "/gone.html", strings.Repeat("/a /b\n", 11000): "65536"} {
		u.write("_redirects", []byte(rules))
		u.wantUnpublished(cause)
	}
	check(t, errors.Join(u.remove("_redirects"), os.Symlink(indexPage, filepath.Join(u.Path, "_redirects"))))
	u.wantUnpublished("not a regular file")
	u.Publish = "" // any other directory may have a file of that name
	u.sync()
}

func testShrunk(t *testing.T, u *user) {
	files := func(dir string, count int) {
		check(t, u.remove(dir))
		for i := range count {
			u.write(fmt.Sprintf("%s/%0200d", dir, i), []byte("the same"))
		}
	}
	u.writeRandom("large", 100<<10)
	files("sharded", 1500)
	files("a/b", 200)
	u.sync()
	files("sharded", 1499)
	u.wantVersions(u.sync().Cid)
	check(t, u.remove("a"))
	full := u.sync()
	u.wantVersions(full.Cid)

	files("sharded", 100)
	fewer := u.wantKept("has shrunk")
	u.wantKept("has shrunk")
	files("sharded", 1)
	fewest := must(u.try())(t)
	u.wantVersions(fewest.Cid, fewer.Cid, full.Cid) // each is the last of its size
	u.Force = true
	u.wantVersions(u.sync().Cid)

	u.Force = false
	u.writeRandom("large", 100)
	u.wantKept("has shrunk")
	u.writeRandom("large", 100<<10)
	u.Publish = must(u.CreateOwnedName(t.Context(), "www"))(t).Label
	u.wantVersions(u.sync().Cid)
	u.writeRandom("large", 100)
	u.wantUnpublished("has shrunk")
}

// The versions that follow a shrunken one do not push the complete one out, until one of them is accepted.
func testShrunkWithHistory(t *testing.T, u *user) {
	u.Client, u.Keep, u.Params.Name = u.admin, 3, u.namespace
	u.writeRandom("dump", 100<<10)
	full := u.sync().Cid
	for range 5 {
		u.writeRandom("dump", 100)
		u.sync()
	}
	if !slices.ContainsFunc(must(u.SyncVersions(t.Context(), u.Params.Name))(t), func(v api.SyncVersion) bool { return v.Cid == full && !v.Retired }) {
		t.Error("the complete version is gone")
	}
	u.Force = true
	u.sync()
	u.Force = false
	var last []api.Cid
	for range 4 {
		u.writeRandom("dump", 100)
		last = slices.Insert(last, 0, u.sync().Cid)
	}
	u.wantVersions(last[:3]...)
}

func testOptionsOfTheName(t *testing.T, u *user) {
	ctx := t.Context()
	must(u.CreateOwnedName(ctx, "www"))(t)
	target := api.NameTarget{Path: api.Path("/ipfs/" + u.add(true).String()), NoPin: true, TTL: time.Hour}
	must(u.PublishOwnedName(ctx, api.NamePublish{Label: "www", NameTarget: target}))(t)
	name := must(u.PublishOwnedName(ctx, api.NamePublish{Label: "www", NameTarget: api.NameTarget{Path: target.Path}}))(t)
	if name.Pinned || name.TTLSeconds != 3600 {
		t.Errorf("after a publication without options: %+v", name)
	}
	if name = must(u.PublishOwnedName(ctx, api.NamePublish{Label: "www", NameTarget: api.NameTarget{Path: target.Path, Pin: true}}))(t); !name.Pinned {
		t.Errorf("after a publication with Pin: %+v", name)
	}
}
