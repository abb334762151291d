package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestPublishingTheDefaultNamespaceNeedsConfirmation(t *testing.T) {
	var published atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/capabilities" {
			_, _ = w.Write([]byte(`{"routes":[{"method":"POST","path":"/publications","parameters":["namespace"]}]}`))
			return
		}
		if r.Method == http.MethodPost {
			published.Store(r.URL.Query().Get("namespace"))
		}
		_, _ = w.Write([]byte(`{"random_key":true}`))
	}))
	defer server.Close()
	for flags, want := range map[string]string{"": "nothing", "-Q": "nothing", "--yes": "default", "--namespace default": "default",
		"--namespace a": "a", "--yes --namespace a": "a"} {
		published.Store("nothing")
		var out strings.Builder
		p := &program{Screen: show.Screen{Out: &out, Err: &out}}
		code := p.run(t.Context(), strings.Fields("cluster-ctl --host "+server.URL+" pinset publish "+flags))
		if published.Load() != want || (code == exitOK) == (want == "nothing") {
			t.Errorf("%q: exit code %d, published %q: %s", flags, code, published.Load(), out.String())
		}
	}
}
