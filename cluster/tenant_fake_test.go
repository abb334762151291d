package cluster

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// tenantWorld is a cluster with the namespaces a and b, whose holders obey the max-size of a pin.
type tenantWorld struct {
	*fetchWorld

	contentMu sync.Mutex
	sizes     map[api.Cid]uint64           // of the content that can be fetched; the rest is searched for ever
	complete  map[api.Cid]map[peer.ID]bool // the peers that have reported a complete copy
	polled    int                          // statuses that the first peer was asked for
}

// tenants runs a test in a bubble, on n peers.
func tenants(t *testing.T, n int, change func(*Config), test func(*testing.T, *tenantWorld)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := &tenantWorld{fetchWorld: newFetchWorld(t, n, 0, change), sizes: map[api.Cid]uint64{}, complete: map[api.Cid]map[peer.ID]bool{}}
		w.tracker.statusOf = func(c api.Cid) (api.PinInfoShort, bool) { return w.holderStatus(testPeer(0), c) }
		for id, tracker := range w.others {
			tracker.statusOf = func(c api.Cid) (api.PinInfoShort, bool) { return w.holderStatus(id, c) }
		}
		for _, name := range []string{"a", "b"} {
			if _, err := w.cluster.CreateNamespace(t.Context(), name, api.NamespaceChange{}); err != nil {
				t.Fatal(err)
			}
		}
		test(t, w)
	})
}

func (w *tenantWorld) holderStatus(id peer.ID, c api.Cid) (api.PinInfoShort, bool) {
	pin := w.get(c)
	w.contentMu.Lock()
	defer w.contentMu.Unlock()
	if id == testPeer(0) {
		w.polled++
	}
	size, available := w.sizes[c]
	switch {
	case pin.Revision == 0 || !pin.AllocatedTo(id):
		return api.PinInfoShort{}, false
	case !available:
		return api.PinInfoShort{Status: api.StatusPinning}, true
	case !w.complete[c][id] && pin.MaxSize > 0 && size > uint64(pin.MaxSize):
		return api.PinInfoShort{Status: api.StatusPinError, ErrorCode: api.CodeTooLarge, Reason: api.ReasonTooLarge, Bytes: uint64(pin.MaxSize)}, true
	}
	w.complete[c][id] = true
	return api.PinInfoShort{Status: api.StatusPinned, Bytes: size}, true
}

// provide makes content available, so that its holders have it at once.
func (w *tenantWorld) provide(i int, size uint64) {
	w.contentMu.Lock()
	defer w.contentMu.Unlock()
	w.sizes[testCid(i)], w.complete[testCid(i)] = size, map[peer.ID]bool{}
}

// as returns the context of a token of a namespace.
func (w *tenantWorld) as(namespace string) context.Context {
	return api.WithCaller(w.t.Context(), api.Caller{Namespace: namespace, Token: "of-" + namespace,
		Scopes: api.NewScopes(api.ScopePin, api.ScopeUnpin, api.ScopeAdd)})
}

func (w *tenantWorld) tryPin(namespace string, i int, options api.PinOptions) error {
	_, err := w.cluster.Pin(w.as(namespace), pinRequest(testCid(i), options))
	return err
}

func (w *tenantWorld) write(namespace string, req api.PinRequest) api.PinResult {
	w.t.Helper()
	result, err := w.cluster.Pin(w.as(namespace), req)
	if err != nil {
		w.t.Fatalf("pin in %s: %v", namespace, err)
	}
	return result
}

func (w *tenantWorld) pin(namespace string, i int, options api.PinOptions) api.PinResult {
	w.t.Helper()
	return w.write(namespace, pinRequest(testCid(i), options))
}

// add commits the pin of an add that wrote size bytes to the first peer.
func (w *tenantWorld) add(namespace string, i int, size uint64) error {
	w.provide(i, size)
	_, err := w.cluster.Pin(w.as(namespace), api.PinRequest{Cid: testCid(i), Allocations: []peer.ID{testPeer(0)}, Size: size})
	return err
}

func (w *tenantWorld) remove(namespace string, req api.UnpinRequest) api.PinResult {
	w.t.Helper()
	result, err := w.cluster.Unpin(w.as(namespace), req)
	if err != nil {
		w.t.Fatalf("unpin in %s: %v", namespace, err)
	}
	return result
}

func (w *tenantWorld) unpin(namespace string, i int) api.PinResult {
	w.t.Helper()
	return w.remove(namespace, api.UnpinRequest{Cid: testCid(i)})
}

func (w *tenantWorld) claims(namespace string, i int) []api.Claim {
	w.t.Helper()
	claims, err := w.state.ClaimsOf(namespace, testCid(i).Cid)
	if err != nil {
		w.t.Fatal(err)
	}
	return claims
}

// claim returns a namespace's only claim on a CID.
func (w *tenantWorld) claim(namespace string, i int) api.Claim {
	w.t.Helper()
	claims := w.claims(namespace, i)
	if len(claims) != 1 {
		w.t.Fatalf("%s has the claims %+v on CID %d, want one", namespace, claims, i)
	}
	return claims[0]
}

func (w *tenantWorld) update(namespace string, change api.NamespaceChange) {
	w.t.Helper()
	if _, err := w.cluster.UpdateNamespace(w.t.Context(), namespace, change); err != nil {
		w.t.Fatal(err)
	}
}

func (w *tenantWorld) maxBytes(namespace string, bytes uint64) {
	w.t.Helper()
	w.update(namespace, api.NamespaceChange{MaxBytes: &bytes})
}

func (w *tenantWorld) wantUsage(name string, want api.NamespaceUsage) {
	w.t.Helper()
	if namespace, _ := w.state.Namespace(name); namespace.Usage != want {
		w.t.Errorf("usage of %s is %+v, want %+v", name, namespace.Usage, want)
	}
}

// audit returns the matching audit records as "ACTION NAMESPACE TOKEN".
func (w *tenantWorld) audit(query api.AuditQuery) (out []string) {
	w.t.Helper()
	for record, err := range w.state.Audit(w.t.Context(), query) {
		if err != nil {
			w.t.Fatal(err)
		}
		out = append(out, record.Action+" "+record.Namespace+" "+record.Token)
	}
	return out
}

func wantCode(t *testing.T, what string, err error, code api.Code) {
	t.Helper()
	if api.CodeOf(err) != code {
		t.Errorf("%s: error %v, want code %q", what, err, code)
	}
}

func addressOf[T any](value T) *T { return &value }
