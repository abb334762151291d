package state_test

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestPublishedPinIsFoundByItsName(t *testing.T) {
	p := withNamespaces(t, vfs.NewMem())
	upload, published := testClaim("a", 1, ""), testClaim("a", 1, nameKey)
	upload.Options.Name, published.Options.Name, published.Created = "site", "www", upload.Created.Add(time.Hour)
	wantListed := func(name string, want int, shown api.Claim) {
		t.Helper()
		got := 0
		for pin, err := range p.Select(t.Context(), api.PinFilter{Namespace: "a", Name: name}) {
			if got++; err != nil || pin.Name != shown.Options.Name || !pin.Timestamp.Equal(shown.Created) {
				t.Errorf("name %q selects %+v, %v", name, pin, err)
			}
		}
		if got != want {
			t.Errorf("name %q selects %d pins, want %d", name, got, want)
		}
	}
	revision := accept(t, p, putClaim(upload, 0))[0].Pin.Revision
	revision = accept(t, p, putClaim(published, revision))[0].Pin.Revision
	wantListed("", 1, upload)
	wantListed("site", 1, upload)
	wantListed("www", 0, upload)
	accept(t, p, deleteClaim("a", 1, "", revision, false))
	wantListed("www", 1, published)
}
