package dashboard

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestTakedownPages(t *testing.T) {
	f, c := newFixture(t), testCid(0).String()
	link := f.post("/ui/denylist", url.Values{"cid": {" /ipfs/" + c}}).Header().Get("Location")
	if page := "/ui/denylist/" + c; !strings.HasSuffix(link, page) || !f.get(page).has("Remove all claims…") || !f.get("/ui/pins/"+c).has(`id="denied"`) {
		t.Errorf("the form leads to %s, and the page is\n%s", link, f.get(page).Body)
	}
	for action, call := range map[string]string{"": "POST /denylist/" + c + "?reason=spam", "/remove": "DELETE /denylist/" + c, "/unpin": "DELETE /claims/" + c} {
		if p := f.post("/ui/denylist/"+c+action, url.Values{"reason": {"spam"}}); p.Code != http.StatusSeeOther || !slices.Contains(f.calls, call) {
			t.Errorf("%s: status %d after the calls %q", call, p.Code, f.calls)
		}
	}
	f.routes["GET /claims/{cid}"] = respond(api.Claimants{Cid: testCid(0)})
	if p := f.post("/ui/denylist/"+c, nil); p.Code != http.StatusBadRequest || !p.has("needs a reason") || !p.has("Deny on every peer") || p.has("/unpin") {
		t.Errorf("without a reason: status %d\n%s", p.Code, p.Body)
	}
}
