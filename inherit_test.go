package holdfast_test

import (
	"net/http"
	"path"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast"
)

// Neither a private peer nor one that joins it opens a gateway beside APIs that require a password.
func TestGatewaysOfAPrivateClusterAreClosed(t *testing.T) {
	founder, joiner := quiet("first"), quiet("second")
	founder["http.users"] = "admin:a-long-password"
	founder["ipfs.gateway_listen"], joiner["ipfs.gateway_listen"] = "/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/tcp/0"
	first, _ := start(t, holdfast.Options{Dir: t.TempDir(), Settings: founder})
	token, err := first.CreateToken(t.Context(), time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	second, _ := start(t, holdfast.Options{Dir: t.TempDir(), Join: token, Settings: joiner})
	for p, want := range map[*holdfast.Peer]int{first: http.StatusUnauthorized, second: http.StatusForbidden} {
		r, err := http.NewRequest(http.MethodGet, "http://127.0.0.1:"+path.Base(p.Addresses()["ipfs.gateway_listen"][0])+"/ipfs/bafkqaaa", nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("X-Forwarded-For", "192.0.2.1") // the second peer has no users, and so serves its own machine
		response, err := http.DefaultTransport.RoundTrip(r)
		if err != nil {
			t.Fatal(err)
		}
		if response.Body.Close(); response.StatusCode != want {
			t.Errorf("status %d, want %d", response.StatusCode, want)
		}
	}
}
