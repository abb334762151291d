package dashboard

import (
	"net/http"
	"net/url"
	"slices"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestTrashPage(t *testing.T) {
	f := newFixture(t)
	f.routes["PATCH /namespaces/{name}"] = respond(api.Namespace{Name: "acme"})
	const at = "2030-01-31T10:00:00.000001Z"
	for _, test := range []struct{ action, field, value, call string }{
		{"", "retention", "7d", "PATCH /namespaces/acme?trash=7d"},
		{"/restore", "trashed", at, "POST /trash/restore?before=2030-01-31T10%3A00%3A00.000002Z&namespace=acme&since=" + url.QueryEscape(at)},
		{"/purge", "before", at, "DELETE /trash?before=" + url.QueryEscape(at) + "&namespace=acme"},
	} {
		if p := f.post("/ui/trash"+test.action+"?namespace=acme", url.Values{test.field: {test.value}}); p.Code != http.StatusSeeOther ||
			!slices.Contains(f.calls, test.call) {
			t.Errorf("%s: status %d after the calls %q", test.call, p.Code, f.calls)
		}
	}
	if p := f.post("/ui/trash/purge", nil); p.Code != http.StatusBadRequest {
		t.Errorf("a purge without a selection: status %d", p.Code)
	}
	f.routes["POST /trash/restore"] = respond(api.TrashResult{Pins: 2, Failed: 1, Failures: []api.TrashFailure{{Error: api.Errorf(api.CodeOverQuota, "it is full")}}})
	if p := f.post("/ui/trash/restore", url.Values{"within": {"1h"}}); !p.has("1 of 3 were not restored") || !p.has("Empty the trash…") {
		t.Errorf("a refused restore: %s", p.Body)
	}
	f.caller = tokenWith(api.ScopeRead, api.ScopeUnpin)
	if p := f.get("/ui/trash"); p.Code != http.StatusOK || p.has("/trash/purge") || p.has("/trash/restore") || p.has(`name="retention"`) {
		t.Errorf("a token that may only unpin gets %s", p.Body)
	}
}
