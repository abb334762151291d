package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// The limit on the claims on a CID binds only the namespace that reached it, and only for new claims.
func TestClaimsPerCid(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		request := func(n int) api.PinRequest { return api.PinRequest{Cid: testCid(1), Claim: fmt.Sprint(n)} }
		for n := range api.MaxClaimsPerCid {
			w.write("b", request(n))
		}
		extra := request(api.MaxClaimsPerCid)
		_, err := w.cluster.Pin(w.as("b"), extra)
		wantCode(t, "one claim too many", err, api.CodeOverQuota)
		w.write("a", extra)
		w.write("b", request(0))
		w.remove("b", api.UnpinRequest{Cid: testCid(1), Claim: new("0")})
		w.write("b", extra)
	})
}

// A shallower claim neither lifts nor blocks the quota of a deeper one.
func TestQuotaBesideShallowerClaims(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		w.maxBytes("a", 1000)
		for i, mode := range []api.PinMode{api.ModeDirect, "recursive-1"} {
			w.pin(defaultNS, i, api.PinOptions{Mode: mode})
			w.pin("a", i, api.PinOptions{})
			w.wantMaxSize(i, 1000)
		}
	})
}

// A pin by CID is charged what the holders measure, whatever another namespace's upload was charged.
func TestSizeOfAnotherUploadIsNotCharged(t *testing.T) {
	tenants(t, 1, nil, func(t *testing.T, w *tenantWorld) {
		defer w.lead()()
		wantCode(t, "add", w.add("b", 1, 5000), "")
		w.provide(1, 100)
		w.pin("a", 1, api.PinOptions{})
		time.Sleep(time.Second)
		w.wantUsage("a", api.NamespaceUsage{Pins: 1, Bytes: 100})
	})
}
