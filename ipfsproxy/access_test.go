package ipfsproxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

var (
	tenant  = api.Caller{Namespace: "acme", Token: "1", Scopes: api.NewScopes(api.ScopeRead, api.ScopePin, api.ScopeUnpin, api.ScopeAdd)}
	rawLeaf = api.NewCid(cid.MustParse("bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy"))
	pbNode  = api.NewCid(cid.MustParse("QmWATWQ7fVPP2EFGu71UkfnqhYXDYH566qy47CnJDgvs8u"))
)

// uploadAs returns a request of caller whose body is a file of the given size.
func uploadAs(caller api.Caller, target string, size int) *http.Request {
	body := "--b\r\nContent-Disposition: form-data; name=\"file\"\r\n\r\n" + strings.Repeat("x", size) + "\r\n--b--\r\n"
	r := httptest.NewRequestWithContext(api.WithCaller(context.Background(), caller), http.MethodPost, target, strings.NewReader(body))
	r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	return r
}

func respondTo(h http.Handler, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestNodeSeesNoCredentialsOrNamespace(t *testing.T) {
	calls := 0
	node := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if calls++; r.Header["Authorization"] != nil || strings.Contains(r.URL.String()+r.RequestURI, "namespace") {
			t.Errorf("the node received %s with %v", r.URL, r.Header)
		}
	})
	for _, target := range []string{"/api/v0/cat?", "/api/v0/pin/ls?", "/api/v0/block/put?pin=true&", "/api/v0/files/ls?", "/webui?"} {
		calls = 0
		r := uploadAs(api.Caller{User: "ann"}, target+"namespace=acme", 1)
		r.SetBasicAuth("ann", "right")
		got := respondTo(New(Deps{Service: newFakeCluster(), Node: node, WebUI: node}, Config{}), r)
		if got.Code != http.StatusOK || calls == 0 {
			t.Errorf("%s: %d %s after %d calls of the node", target, got.Code, got.Body, calls)
		}
	}
}

func TestPutsStayWithinTheQuota(t *testing.T) {
	node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body == nil {
			return
		}
		if _, err := io.Copy(io.Discard, r.Body); err != nil {
			writeError(w, http.StatusInternalServerError, err.Error())
		}
	})
	acme := api.Namespace{Name: "acme", Quota: api.Quota{MaxBytes: 30_000}}
	h := New(Deps{Service: newFakeCluster(), Node: node, Namespace: func(name string) (api.Namespace, bool) {
		return map[string]api.Namespace{"acme": acme}[name], true
	}}, Config{})
	for _, command := range []string{"block/put", "block/put?pin=true", "dag/put", "dag/import?pin-roots=false"} {
		for _, test := range []struct {
			caller           api.Caller
			used, size, want int
		}{{tenant, 20_000, 10_000, 200}, {tenant, 20_000, 12_000, 403}, {tenant, 30_000, 1, 403}, {api.Caller{}, 30_000, 50_000, 200}} {
			for _, chunked := range []bool{false, true} {
				acme.Usage.Bytes = uint64(test.used)
				r := uploadAs(test.caller, "/api/v0/"+command, test.size)
				if chunked {
					r.ContentLength = -1
				}
				got := respondTo(h, r)
				figures := fmt.Sprintf("%d bytes that namespace acme has left of its 30000", 30_000-test.used)
				if got.Code != test.want || test.want == 403 && !strings.Contains(got.Body.String(), figures) {
					t.Errorf("%s, %+v, chunked %v: %d %s", command, test, chunked, got.Code, got.Body)
				}
			}
		}
	}
}

// Only a raw block's size is that of its DAG. Any other block could link to far more than it weighs.
func TestPinnedPutOfATenant(t *testing.T) {
	for root, size := range map[api.Cid]uint64{rawLeaf: 6, pbNode: 0} {
		cluster := newFakeCluster()
		node := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintf(w, `{"Key":%q,"Size":6}`, root) })
		h := New(Deps{Service: cluster, Node: node}, Config{Self: "self"})
		if got := respondTo(h, uploadAs(tenant, "/api/v0/block/put?pin=true", 6)); got.Code != http.StatusOK {
			t.Fatal(got.Body)
		}
		if r := cluster.requests[0]; r.Size != size || r.Options.Prefer != nil || !slices.Equal(r.Allocations, []peer.ID{"self"}) {
			t.Errorf("%s: %+v", root, r)
		}
		cluster.fail = api.Errorf(api.CodeOverQuota, "too many pins")
		if got := respondTo(h, uploadAs(tenant, "/api/v0/block/put?pin=true", 6)); got.Code != http.StatusForbidden {
			t.Errorf("over quota: %d %s", got.Code, got.Body)
		}
	}
}

type unpinRecorder struct {
	*fakeCluster
	unpins []api.UnpinRequest
}

func (c *unpinRecorder) Unpin(ctx context.Context, r api.UnpinRequest) (api.PinResult, error) {
	c.unpins = append(c.unpins, r)
	return c.fakeCluster.Unpin(ctx, r)
}

func TestPinUpdateOfClaims(t *testing.T) {
	for _, test := range []struct {
		caller  api.Caller
		claimed bool
	}{{tenant, false}, {api.Caller{}, true}} {
		cluster := &unpinRecorder{fakeCluster: newFakeCluster()}
		cluster.pins[pbNode.Cid] = api.Pin{Cid: pbNode, Claimed: test.claimed, PinOptions: api.PinOptions{Mode: api.ModeRecursive}}
		h := New(Deps{Service: cluster, Node: &fakeNode{}}, Config{}) // without Replacements
		got := respondTo(h, uploadAs(test.caller, fmt.Sprintf("/api/v0/pin/update?arg=%s&arg=%s", pbNode, rawLeaf), 0))
		if got.Code != http.StatusOK || len(cluster.unpins) != 1 {
			t.Fatalf("%d %s, unpins %+v", got.Code, got.Body, cluster.unpins)
		}
		if r := cluster.unpins[0]; r.Cid != pbNode || r.After == nil || *r.After != (api.ClaimID{Cid: rawLeaf}) {
			t.Errorf("%+v", r)
		}
	}
}

func TestMFSIsNotPinnedInTheCallersNamespace(t *testing.T) {
	by := api.Caller{User: "not called"}
	h := New(Deps{Service: newFakeCluster(), Node: &fakeNode{}, RegisterMFS: func(ctx context.Context) error {
		by = api.CallerOf(ctx)
		return nil
	}}, Config{})
	respondTo(h, uploadAs(api.Caller{User: "ann"}, "/api/v0/files/cp?namespace=acme&arg=/ipfs/"+rawLeaf.String()+"&arg=/a", 0))
	if by != (api.Caller{}) {
		t.Errorf("pinned by %+v", by)
	}
}
