package httpserver

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

func TestOriginOfANamespaceGivesNoOtherAccess(t *testing.T) {
	a := API{Deny: DenyREST, Tokens: true, StoredOrigins: func(string) (bool, []string) { return false, []string{"default"} }}
	for _, users := range []map[string]string{nil, {"ann": "right"}} {
		h := protect(auth.New(auth.Config{Users: users}, slog.New(slog.DiscardHandler)), a, http.HandlerFunc(hello))
		for _, path := range []string{"/pins", "/token"} {
			for _, credential := range []string{"", "Bearer ann:right", "Basic YW5uOnJpZ2h0"} {
				r, w := httptest.NewRequest(http.MethodPost, "http://127.0.0.1:9094"+path, nil), httptest.NewRecorder()
				r.Header = http.Header{"Origin": {"https://app.example"}, "Authorization": {credential}}
				if h.ServeHTTP(w, r); w.Code != http.StatusForbidden || w.Header().Get("Access-Control-Allow-Credentials") != "" {
					t.Errorf("%s with %q and the users %v: %d %v", path, credential, users, w.Code, w.Header())
				}
			}
		}
	}
}
