package dashboard

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
)

func TestDebugBundleIsADownload(t *testing.T) {
	f := newFixture(t)
	f.routes = map[string]http.HandlerFunc{"POST /debug/bundle": func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Content-Size", "0")
		fmt.Fprint(w, "the archive")
	}}
	p := f.post("/ui/debug-bundle", nil)
	if !p.has("the archive") || !strings.Contains(p.Header().Get("Content-Disposition"), ".zip") ||
		!slices.Equal(f.calls, []string{"POST /debug/bundle?profile=5s"}) {
		t.Errorf("status %d with %v, calls %q", p.Code, p.Header(), f.calls)
	}
}
