package dashboard

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestSortedPagesKeepTheirSearch(t *testing.T) {
	f := newFixture(t)
	f.caller = tokenWith(api.ScopeRead)
	f.routes["GET /sorted-pins"] = respondAll(fullPage(func(n int) api.SortedPin {
		return api.SortedPin{Pin: api.Pin{Cid: testCid(n), Type: api.TypeData}, Cursor: fmt.Sprint("c", n)}
	})...)
	p := f.get("/ui/pins?q=b&order=largest&after=c&status=pinned")
	if f.calls[0] != "GET /sorted-pins?after=c&limit=51&namespace=acme&order=largest&search=b&status=pinned" {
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

func TestIncompleteSearchOffersToContinue(t *testing.T) {
	f := newFixture(t)
	f.routes["GET /sorted-pins"] = respondAll(api.SortedPin{Cursor: "c9", Incomplete: true})
	if p := f.get("/ui/pins?q=b"); !p.has("No match so far") || !p.has("/ui/pins?after=c9&amp;q=b") || p.has("No pin matches") {
		t.Errorf("status %d\n%s", p.Code, p.Body)
	}
}

func TestSlowDefaultOrderFallsBackToCIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.routes["GET /sorted-pins"] = func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
		if p := f.get("/ui/pins?status=pinned"); !p.has("in CID order") || !p.has("after="+testCid(pageSize-1).String()) {
			t.Errorf("status %d\n%s", p.Code, p.Body)
		}
		if p := f.get("/ui/pins?q=b"); !p.has("The search took longer") {
			t.Errorf("a search for a part of a name: status %d\n%s", p.Code, p.Body)
		}
	})
}
