package route

import (
	"net/http"
	"net/http/httptest"
	"testing"
)

type watching struct {
	http.ResponseWriter
	template string
}

func (w *watching) Routed(template string) { w.template = template }

type around struct{ http.ResponseWriter }

func (a around) Unwrap() http.ResponseWriter { return a.ResponseWriter }

func TestRouteReachesTheWatcher(t *testing.T) {
	plain := httptest.NewRecorder()
	Report(plain, "/pins/{cid}") // no watcher: does nothing
	Report(around{plain}, "/pins/{cid}")
	watcher := &watching{ResponseWriter: plain}
	Report(around{around{watcher}}, "/pins/{cid}")
	if watcher.template != "/pins/{cid}" {
		t.Errorf("the route is %q", watcher.template)
	}
}
