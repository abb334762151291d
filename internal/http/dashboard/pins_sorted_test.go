package dashboard

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestSortedPagesKeepTheirSearch(t *testing.T) {
	f := newFixture(t)
	f.caller = tokenWith(api.ScopeRead)
	f.routes["GET /sorted-pins"] = respondAll(fullPage(func(n int) api.SortedPin {
		return api.SortedPin{Pin: api.Pin{Cid: testCid(n), Type: api.TypeData}, Cursor: fmt.Sprint("c", n)}
	})...)
	p := f.get("/ui/pins?q=b&order=largest&after=c&status=pinned")
	if f.calls[0] != "GET /sorted-pins?after=c&limit=51&name-prefix=b&namespace=acme&order=largest&status=pinned" {
		t.Errorf("the calls are %q", f.calls)
	}
	for _, link := range []string{"after=c49&amp;order=largest", "order=smallest", "order=newest"} {
		if !p.has("/ui/pins?" + link + "&amp;q=b&amp;status=pinned") {
			t.Errorf("no link with %s", link)
		}
	}
	if p := f.get("/ui/pins?order=x"); p.Code != http.StatusBadRequest {
		t.Errorf("an unknown order: status %d", p.Code)
	}
}
