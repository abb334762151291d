package dev

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// addSite uploads a directory with the file page, or only computes its CID.
func (c tenant) addSite(text string, onlyHash bool) (root api.Cid) {
	c.t.Helper()
	dir := c.t.TempDir()
	must(0, os.WriteFile(filepath.Join(dir, "page"), []byte(text), 0o600))(c.t)
	params := api.NewAddParams()
	params.OnlyHash, params.Name = onlyHash, "upload"
	files := client.Files{Paths: []string{dir}, Recursive: true}
	must(0, c.AddPaths(c.t.Context(), files, params, func(out api.AddedOutput) error { root = out.Cid; return nil }))(c.t)
	return root
}

func (c tenant) publish(root api.Cid, below string) (api.OwnedName, error) {
	return c.PublishOwnedName(c.t.Context(), api.NamePublish{Label: "site", NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + root.String() + below)}})
}

func (c tenant) previewUnpin(root api.Cid, force bool) (p api.UnpinPreview) {
	c.t.Helper()
	_, text := c.call(c.peer.REST, "DELETE", fmt.Sprintf("/pins/%s?dry-run=true&force=%t", root, force), "")
	must(0, json.Unmarshal([]byte(text), &p))(c.t)
	return p
}

func TestTargetsOfNames(t *testing.T) {
	slow.Test(t)
	peers := startPeers(t, 2, freeShift(t, 2))
	customer := func(t *testing.T, namespace string) tenant {
		c := newTenant(t, peers[1], namespace, api.NamespaceChange{MaxBytes: new(uint64(15_000))})
		c = c.withScopes(api.ScopeRead, api.ScopePin, api.ScopeUnpin, api.ScopeAdd, api.ScopeName)
		eventually(t, "the cluster has names", func() bool { _, err := c.CreateOwnedName(t.Context(), "site"); return err == nil })
		return c
	}
	t.Run("upload", func(t *testing.T) { testPublishedUpload(t, customer(t, "a")) })
	t.Run("follow", func(t *testing.T) { testFollowedUpload(t, customer(t, "d")) })
	t.Run("pin update", func(t *testing.T) { testUpdateOfTarget(t, customer(t, "c")) })
	t.Run("missing path", func(t *testing.T) { testMissingTarget(t, customer(t, "b")) })
}

// testPublishedUpload publishes two thirds of a quota, and then removes the upload's own pin.
func testPublishedUpload(t *testing.T, c tenant) {
	ctx := t.Context()
	root := c.addSite(strings.Repeat("x", 10_000), false)
	charged := must(c.Namespace(ctx, "a"))(t).Usage.Bytes
	must(c.publish(root, ""))(t)
	if pin := must(c.Allocation(ctx, root))(t); pin.Name != "upload" {
		t.Errorf("the pin is listed as %q", pin.Name)
	}
	for _, force := range []bool{false, true} {
		if p := c.previewUnpin(root, force); p.KeptBy == nil || p.Protected {
			t.Errorf("the dry run with force=%t: %+v", force, p)
		}
	}
	unpin := slices.Values([]api.BulkLine{{Cid: root, Unpin: true}})
	for _, key := range []string{"first", "first", "second"} { // a retry, and another request
		for result, err := range c.Bulk(ctx, unpin, key) {
			if must(0, err)(t); key == "second" {
				wantCode(t, "unpinning a name's target in bulk", result.Err, api.CodeProtected)
			} else if !strings.HasSuffix(result.Warning(), "target of the IPNS name site") {
				t.Errorf("the result is %s", result.JSON)
			}
		}
	}
	if usage := must(c.Namespace(ctx, "a"))(t).Usage; usage.Bytes != charged || usage.Pins != 1 {
		t.Errorf("the usage is %+v; the upload had %d bytes", usage, charged)
	}
	for _, force := range []bool{false, true} {
		_, err := c.UnpinPath(ctx, root.String(), client.UnpinOptions{Force: force})
		if wantCode(t, "unpinning a name's target", err, api.CodeProtected); !strings.Contains(fmt.Sprint(err), "IPNS name site; first publish") {
			t.Errorf("the error is %q", err)
		}
	}

	c.pinAndWait(root, api.PinOptions{})
	must(c.publish(c.addSite("next", false), ""))(t)
	eventually(t, "the earlier target expires", func() bool { return c.previewUnpin(root, false).KeptBy == nil })
	if warning := must(c.Unpin(ctx, root))(t).Warning; !strings.Contains(warning, "may point to it until") || !strings.Contains(warning, "--force") {
		t.Errorf("the warning is %q", warning)
	}
	must(c.UnpinPath(ctx, root.String(), client.UnpinOptions{Force: true}))(t)
	if c.hasPin(root) {
		t.Error("force left an earlier target")
	}
	must(0, connectAs(t, c.peer, api.Token{}).RemoveNamespace(ctx, "a", true))(t)
}

// testFollowedUpload follows the name of an upload that takes two thirds of a quota.
func testFollowedUpload(t *testing.T, c tenant) {
	ctx := t.Context()
	root := c.addSite(strings.Repeat("y", 10_000), false)
	charged := must(c.Namespace(ctx, "d"))(t).Usage.Bytes
	follow := must(c.AddFollow(ctx, api.FollowSpec{Name: must(c.publish(root, ""))(t).Name}))(t)
	c.awaitFollow(follow.Name, api.FollowCurrent, 1)
	if usage := must(c.Namespace(ctx, "d"))(t).Usage; usage.Bytes != charged || usage.Pins != 3 {
		t.Errorf("the usage is %+v; the upload had %d bytes", usage, charged)
	}
}

// testUpdateOfTarget updates the customer's own pin of a name's target. The name keeps its pin, and lends no protection.
func testUpdateOfTarget(t *testing.T, c tenant) {
	ctx := t.Context()
	old, next := c.addSite("old version", false), c.store("next version")
	must(c.publish(old, ""))(t)
	update := func() (int, string) {
		return c.call(c.peer.Proxy, "POST", fmt.Sprintf("/api/v0/pin/update?arg=%s&arg=%s", old, next), "")
	}
	if status, text := update(); status != http.StatusOK {
		t.Fatalf("pin/update: %d %s", status, text)
	}
	eventually(t, "only the name pins the old version", func() bool { return must(c.Allocation(ctx, old))(t).Name == "name site" })
	if pin := must(c.Allocation(ctx, next))(t); pin.Protect || pin.Name != "upload" || len(pin.Metadata) > 0 {
		t.Errorf("the new version is %+v", pin)
	}
	if _, text := update(); !strings.Contains(text, "protected") {
		t.Errorf("an update of the name's own pin: %s", text)
	}
}

func testMissingTarget(t *testing.T, c tenant) {
	ctx := t.Context()
	first := c.addSite("first", false)
	good := must(c.publish(first, "/page"))(t)
	eventually(t, "the target is complete", func() bool { good = must(c.OwnedName(ctx, "site"))(t); return good.Complete == good.Path })
	second := c.addSite("second", false)
	for _, below := range []string{"/absent", "/page/below/it"} {
		_, err := c.publish(second, below)
		wantCode(t, below, err, api.CodeInvalid)
	}
	if got, usage := must(c.OwnedName(ctx, "site"))(t), must(c.Namespace(ctx, "b"))(t).Usage; got != good || usage.Pins != 3 {
		t.Errorf("a refused publication left %+v and %+v", got, usage)
	}

	foreign := newTenant(t, c.peer, "other", api.NamespaceChange{}).addSite("foreign", false)
	must(c.publish(foreign, "/absent"))(t) // a refusal would reveal, for free, that another namespace has it
	must(c.publish(c.addSite("late", true), "/absent"))(t)
	late := c.addSite("late", false)
	eventually(t, "the name has an error", func() bool {
		return strings.Contains(must(c.OwnedName(ctx, "site"))(t).LastError, "/absent does not exist")
	})
	if got := must(c.OwnedName(ctx, "site"))(t); got.Complete != good.Path {
		t.Errorf("gateways serve %s", got.Complete)
	}
	good = must(c.publish(late, "/page"))(t)
	eventually(t, "the name recovers", func() bool {
		got := must(c.OwnedName(ctx, "site"))(t)
		return got.Complete == good.Path && got.LastError == ""
	})
}
