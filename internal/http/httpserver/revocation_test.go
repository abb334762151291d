package httpserver

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

// lateBody is an empty body that ends when the function returns.
type lateBody func()

func (f lateBody) Read([]byte) (int, error) { f(); return 0, io.EOF }

func TestChangeNeedsItsPasswordWhenTheBodyEnds(t *testing.T) {
	for _, withdrawnFirst := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			authenticator, _ := withReplica(withAnn)
			withdraw := func() { authenticator.Set(auth.Config{Users: map[string]string{"ann": "new"}}) }
			r := bearerRequest("POST", "/config", "ann:right")
			r.ContentLength, r.Body = -1, io.NopCloser(lateBody(func() {
				if time.Sleep(10*time.Second + recheckInterval/2); withdrawnFirst {
					withdraw()
				}
			}))
			var acted, finished bool
			a := API{Deny: DenyREST, ChangesAccess: func(*http.Request) bool { return true }}
			serveOne(protect(authenticator, a, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if _, err := io.ReadAll(r.Body); err == nil {
					withdraw()
					time.Sleep(changeTime - time.Second)
					acted, finished = true, r.Context().Err() == nil
				}
			})), r)
			if acted == withdrawnFirst || finished != acted {
				t.Errorf("withdrawn first: %t; acted: %t; finished: %t", withdrawnFirst, acted, finished)
			}
		})
	}
}

func TestDiagnosticsAcceptOutdatedPasswords(t *testing.T) {
	authenticator, _ := withReplica(withAnn)
	authenticator.SetOutdated(func(diagnostics bool) bool { return !diagnostics })
	h := protect(authenticator, API{Deny: DenyREST, Diagnostic: func(r *http.Request) bool { return r.URL.Path == "/metrics" }}, showCaller)
	for _, test := range []struct {
		path, password string
		want           int
	}{{"/metrics", "right", 200}, {"/metrics", "wrong", 401}, {"/pins", "right", 503}} {
		if got := serveOne(h, bearerRequest("GET", test.path, test.password)).Code; got != test.want {
			t.Errorf("%+v: status %d", test, got)
		}
	}
}

func TestUndecidedChecksNeitherDelayNorKeepARequest(t *testing.T) {
	const hashWait = 10 * time.Second
	for work, want := range map[time.Duration]time.Duration{
		2 * time.Second: 2 * time.Second, 2 * hashWait: 2 * hashWait, time.Hour: (maxUndecided + 1) * (recheckInterval + hashWait),
	} {
		synctest.Test(t, func(t *testing.T) {
			w, start := httptest.NewRecorder(), time.Now()
			check := func() *api.Error { time.Sleep(hashWait); return auth.ErrUndecided }
			new(guard).serveWhileValid(w, httptest.NewRequest("GET", "/", nil), check, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				select {
				case <-r.Context().Done():
				case <-time.After(work):
				}
			}), DenyREST)
			if took := time.Since(start); took != want || (w.Code == http.StatusServiceUnavailable) != (want < work) {
				t.Errorf("work of %s: status %d after %s", work, w.Code, took)
			}
			time.Sleep(hashWait) // the last check returns
		})
	}
}
