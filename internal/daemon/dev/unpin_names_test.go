package dev

import (
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Only a listing by name shows an older name of a CID, so a line with that name removes no other.
func testUnpinListedNames(t *testing.T, peers []Peer) {
	c, ctx := newTenant(t, peers[1], "listed", api.NamespaceChange{}), t.Context()
	for _, test := range []struct {
		name string
		left []string
	}{{"stage", []string{"prod"}}, {"prod", nil}, {"", nil}, {"typo", nil}} {
		id := c.store("listed as " + test.name)
		for _, name := range []string{"stage", "stage", "prod"} {
			c.pinning(202, "POST", "", pinBody(id, name))
		}
		lines := slices.Values([]api.BulkLine{{Line: 1, Cid: id, Unpin: true, Options: api.PinOptions{Name: test.name}}})
		stays := test.left != nil
		for result, err := range c.PreviewUnpins(ctx, lines) {
			if dry := must(must(result, err)(t).Preview())(t); (dry.KeptBy != nil) != stays || (dry.OtherNames == nil) != stays {
				t.Errorf("%q: the dry run is %+v", test.name, dry)
			}
		}
		for result, err := range c.Bulk(ctx, lines, "") {
			if err != nil || result.Err != nil || strings.Contains(result.Warning(), `stays pinned as "prod"`) != stays {
				t.Errorf("%q: %s, %v, %v", test.name, result.JSON, result.Err, err)
			}
		}
		var left []string
		for _, request := range c.pinning(200, "GET", anyStatus+"&cid="+id.String(), "").Results {
			left = append(left, request.Pin.Name)
		}
		if !slices.Equal(left, test.left) {
			t.Errorf("%q: the requests %q are left", test.name, left)
		}
	}
}
