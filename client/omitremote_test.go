package client

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A peer that does not know omit-remote is not refused, and the result is the same.
func TestOmitRemoteOnOlderPeer(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/pins" || r.URL.Query().Get("omit-remote") != "true" {
			t.Errorf("request for %s", r.URL)
		}
		w.Header().Set("Trailer", "X-Stream-Error")
		defer w.Header().Set("X-Stream-Error", "")
		fmt.Fprintln(w, `{"peer_map":{"a":{"status":"pinned"},"b":{"status":"remote"}}}`)
	}))
	defer server.Close()
	c, err := New(Config{Addrs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	for filter, want := range map[api.TrackerStatus]int{api.StatusUndefined: 1, api.StatusPinned | api.StatusRemote: 2} {
		entries := 0
		for info, err := range c.StatusAll(t.Context(), api.StatusQuery{Filter: filter, OmitRemote: true}) {
			if err != nil {
				t.Fatal(err)
			}
			entries += len(info.PeerMap)
		}
		if entries != want {
			t.Errorf("filter %s: %d entries, want %d", filter, entries, want)
		}
	}
}
