package restapi

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestErrorInAStreamHasNoPathForACustomer(t *testing.T) {
	ctx := api.WithCaller(t.Context(), api.Caller{Namespace: "acme", Token: "t", Scopes: api.NewScopes(api.ScopeRead)})
	r, w := httptest.NewRequestWithContext(ctx, http.MethodGet, "/allocations", nil), httptest.NewRecorder()
	r.Header.Set(headerEnd, "true")
	stream(newResponder(nil, nil), w, r, func(yield func(api.Pin, error) bool) {
		_ = yield(api.Pin{}, nil) && yield(api.Pin{}, errors.New("read /srv/peer/pinset/7.sst: input/output error"))
	}, (*encoder).pin)
	if got := w.Body.String(); w.Code != http.StatusOK || !strings.Contains(got, "read [path]: input/output error") {
		t.Errorf("%d: %s", w.Code, got)
	}
}
