package dirsync

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

// wantNamed expects a listing by name to find exactly these CIDs.
func (u *user) wantNamed(name string, want ...api.Cid) {
	u.t.Helper()
	var got []api.Cid
	for pin, err := range u.Allocations(u.t.Context(), api.PinFilter{Name: name}) {
		if check(u.t, err); pin.Name != name {
			u.t.Errorf("the listing of %s has %+v", name, pin)
		}
		got = append(got, pin.Cid)
	}
	if !slices.Equal(got, want) {
		u.t.Errorf("%s is %v, want %v", name, got, want)
	}
}

func (u *user) syncAs(name string) api.Cid {
	u.Params.Name = name
	return u.sync().Cid
}

// unpinListed unpins a CID as a client does that has found it under one of its names, and expects a refusal.
func (u *user) unpinListed(root api.Cid, names ...string) {
	u.t.Helper()
	ctx := u.t.Context()
	for result, err := range u.Bulk(ctx, slices.Values([]api.BulkLine{{Line: 1, Cid: root, Unpin: true, Force: true}}), "") {
		if check(u.t, err); result.Err == nil || !strings.Contains(result.Err.Error(), "--name") {
			u.t.Errorf("the unpin in a list: %s, %v", result.JSON, result.Err)
		}
	}
	for _, name := range names {
		u.wantNamed(name, root)
	}
}

// Two syncs and a plain pin of one CID are found and removed by name, in any order.
func testSharedContent(t *testing.T, u *user) {
	ctx := t.Context()
	u.writeRandom("f", 100)
	for _, order := range [][]string{{"stage", "plain", "prod"}, {"plain", "prod", "stage"}} {
		u.Params.Name = "plain"
		root := u.add(false)
		u.Params.Protect = true
		u.syncAs("prod")
		u.Params.Protect = false
		u.syncAs("stage")
		if all := must(u.PreviewUnpin(ctx, root.String(), client.UnpinOptions{}))(t); !slices.Equal(all.OtherNames, []string{"plain", "prod"}) {
			t.Errorf("the dry run for the CID is %+v", all)
		}
		u.unpinListed(root, "plain", "prod", "stage")
		for i, name := range order {
			for _, left := range order[i:] {
				u.wantNamed(left, root)
			}
			options := client.UnpinOptions{Name: name}
			dry := must(u.PreviewUnpin(ctx, root.String(), options))(t)
			if dry.Pin.Name != name || len(dry.OtherNames) > 0 || dry.Protected != (name == "prod") || (dry.KeptBy == nil) != (i == 2) {
				t.Errorf("the dry run for %s is %+v", name, dry)
			}
			if dry.Protected {
				if _, err := u.UnpinPath(ctx, root.String(), options); api.CodeOf(err) != api.CodeProtected {
					t.Errorf("without force: %v", err)
				}
			}
			options.Force = dry.Protected
			if warning := must(u.UnpinPath(ctx, root.String(), options))(t).Warning; strings.Contains(warning, "stays pinned") != (i < 2) {
				t.Errorf("the unpin of %s warns %q", name, warning)
			}
			u.wantNamed(name)
			if _, err := u.UnpinPath(ctx, root.String(), options); api.CodeOf(err) != api.CodeNotFound {
				t.Errorf("a second unpin of %s: %v", name, err)
			}
		}
	}
}

// A name leaves a version that another has too, and returns to it.
func testSharedVersion(t *testing.T, u *user) {
	must(u.admin.UpdateNamespace(t.Context(), u.namespace, api.NamespaceChange{TrashSeconds: new(uint64(86400))}))(t)
	data := u.writeRandom("f", 100)
	first := u.syncAs("prod")
	u.syncAs("stage")
	for range 2 {
		u.writeRandom("f", 100)
		second := u.syncAs("stage")
		u.wantVersions(second)
		u.wantNamed("stage", second)
		u.wantNamed("prod", first)
		u.write("f", data)
		u.wantVersions(u.syncAs("stage"))
		u.wantNamed("stage", first)
		u.wantNamed("prod", first)
	}
	if dry := must(u.PreviewUnpin(t.Context(), first.String(), client.UnpinOptions{}))(t); !dry.Protected {
		t.Errorf("the dry run for the CID is %+v", dry)
	}
	if _, err := u.Unpin(t.Context(), first); api.CodeOf(err) != api.CodeProtected || !strings.Contains(err.Error(), `"prod" and "stage"`) {
		t.Errorf("the unpin of the CID gives %v", err)
	}
	u.unpinListed(first, "prod", "stage")
	must(u.UnpinPath(t.Context(), first.String(), client.UnpinOptions{Force: true}))(t)
	u.wantNamed("prod")
	u.wantNamed("stage")
}

func testKeptCopies(t *testing.T, u *user) {
	u.writeRandom("f", 100)
	u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax, u.Params.Protect = 3, 3, true
	root := u.sync().Cid
	for _, factor := range []int{1, 0} {
		u.Params.ReplicationFactorMin, u.Params.ReplicationFactorMax = factor, factor
		dry, actual := u.wantOutcome(fmt.Sprint("replication ", factor), "")
		u.expect(slices.Equal(dry.Warnings, actual.Warnings) && strings.Contains(fmt.Sprint(actual.Warnings), "protected"), "warnings", actual)
		if pin := must(u.Allocation(t.Context(), root))(t); pin.ReplicationFactorMin != 3 {
			t.Errorf("the version is %+v", pin)
		}
	}
}
