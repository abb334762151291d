package gateway

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestErrorsAbbreviateShards(t *testing.T) {
	shard, w := "bafyrei"+strings.Repeat("a", 52), httptest.NewRecorder()
	Serve(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		err := noteMissing(r.Context(), cid.Undef, api.Errorf(api.CodeUnavailable, "lost: %s on p1", shard))
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	}), nil, w, httptest.NewRequest(http.MethodGet, "/ipfs/x", nil))
	if w.Code != http.StatusServiceUnavailable || w.Body.String() != "lost: "+shard[:16]+"... on p1\n" {
		t.Errorf("%d %s", w.Code, w.Body)
	}
}
