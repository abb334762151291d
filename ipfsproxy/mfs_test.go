package ipfsproxy

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func postMFS(m mfsMiddleware, target string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	m.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/api/v0/"+target, nil))
	return w
}

func TestCopyIntoMFSIsRegistered(t *testing.T) {
	status, registered, failing := http.StatusOK, 0, error(nil)
	m := mfsMiddleware{
		node:     http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }),
		register: func(context.Context) error { registered++; return failing },
	}
	for source, want := range map[string]int{"/ipfs/x": 1, "/ipns/x": 1, "/ipld/x": 1, "ipfs://x": 1, "//ipfs/x": 1, "/a/../ipfs/x": 1, "": 1, "/a": 0, "/ipfs-notes/x": 0} {
		registered = 0
		if w := postMFS(m, "files/cp?arg="+source+"&arg=/to"); w.Code != http.StatusOK || registered != want {
			t.Errorf("INV-LINKED: a copy of %q is answered with %d after %d registrations, want %d", source, w.Code, registered, want)
		}
	}
	failing = errors.New("no leader")
	if w := postMFS(m, "files/cp?arg=/ipfs/x&arg=/to"); w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), "has not pinned it yet: no leader") {
		t.Errorf("a copy that was not registered: %d %s", w.Code, w.Body)
	}
	status, registered = http.StatusBadRequest, 0
	if w := postMFS(m, "files/cp?arg=/ipfs/x&arg=/to"); w.Code != status || registered > 0 {
		t.Errorf("a copy that failed: %d after %d registrations", w.Code, registered)
	}
}

func TestMFSReadsRespectTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lookup time.Duration
		m := mfsMiddleware{node: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Get("arg") == "/missing" {
				time.Sleep(lookup)
			}
			w.Header().Set("Trailer", streamErrorTrailer)
			_, _ = io.WriteString(w, "data") // fails once the request has timed out
			time.Sleep(2 * time.Second)
			w.Header().Set(streamErrorTrailer, "cut short")
		})}
		lookup = 5 * time.Minute
		for _, command := range []string{"files/read", "files/ls", "files/stat"} {
			began := time.Now()
			w := postMFS(m, command+"?arg=/missing&timeout=1s")
			took := time.Since(began)
			time.Sleep(2 * lookup)
			if body := w.Body.String(); took != time.Second || w.Code != http.StatusInternalServerError || !strings.Contains(body, "deadline exceeded") || strings.Contains(body, "data") {
				t.Errorf("%s: %d %s after %s", command, w.Code, body, took)
			}
		}
		w := postMFS(m, "files/read?arg=/slow&timeout=1s")
		if w.Code != http.StatusOK || w.Body.String() != "data" || w.Header().Get(streamErrorTrailer) != "cut short" {
			t.Errorf("a response that had begun: %d %s %v", w.Code, w.Body, w.Header())
		}
	})
}
