package dev

import (
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/testing/slow"
)

// The error names the withdrawn token, not the read of the body that was cancelled for it.
func TestBulkWriteEndsWithItsToken(t *testing.T) {
	slow.Test(t)
	admin, _ := newRestoreTarget(t)
	a := newTenant(t, admin.peer, "a", api.NamespaceChange{})
	line := api.BulkLine{Cid: a.pinned("a file", api.PinOptions{})}
	var ended error
	for _, ended = range a.Bulk(t.Context(), func(yield func(api.BulkLine) bool) { yield(line); <-t.Context().Done() }, "") {
		if ended == nil {
			must(0, admin.RevokeToken(t.Context(), a.token.ID))(t)
		}
	}
	wantCode(t, "a bulk write with a revoked token", ended, api.CodeUnauthorized)
}
