package ipfsproxy

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// fullCluster refuses every pin.
type fullCluster struct{ *fakeCluster }

func (fullCluster) Pin(context.Context, api.PinRequest) (api.PinResult, error) {
	return api.PinResult{}, api.Errorf(api.CodeOverQuota, "too many pins")
}

func TestBlocksThatStayUnpinnedAreLimited(t *testing.T) {
	unpinned := share.NewUnpinned(func(string) (api.Namespace, bool) {
		return api.Namespace{Quota: api.Quota{MaxBytes: 1 << 20}}, true
	}, func() uint64 { return 0 }, nil)
	proxy := New(Deps{Service: fullCluster{newFakeCluster()}, Node: newKubo(t).handler, Unpinned: unpinned}, Config{})
	post := func(command, form, want string) {
		t.Helper()
		r, w := httptest.NewRequest(http.MethodPost, "/api/v0/"+command, strings.NewReader(form)), httptest.NewRecorder()
		r.Header.Set("Content-Type", "multipart/form-data; boundary=cut")
		if proxy.ServeHTTP(w, r); !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: got %d %s, want %q", command, w.Code, w.Body, want)
		}
	}
	block := strings.Repeat("x", maxBlockSize)
	for _, malformed := range []string{"\x01x", carOf(t, "a") + "\x01x"} {
		// Kubo skips a part whose name is below that of the previous file.
		form := strings.Replace(formOf(carOf(t, "a"), malformed, carOf(t, block)), `"f"`, `"a"`, 1)
		post("dag/import?pin-roots=false", strings.Replace(form, `"f"`, `"a/skipped"`, 1), "without a pin")
	}
	for range 4 {
		post("block/put?pin=true", formOf(block), "too many pins")
	}
	post("block/put?pin=true", formOf(block), "failed uploads")
}
