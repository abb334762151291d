package client_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

// versionedPeer responds to probes like one release, and records all requests.
type versionedPeer struct {
	mu           sync.Mutex
	capabilities string // body of GET /capabilities; empty if the route does not exist
	readsSize    bool
	requests     []string
}

func (p *versionedPeer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = append(p.requests, r.Method+" "+r.URL.Path)
	switch {
	case r.URL.Path == "/capabilities" && p.capabilities == "":
		w.WriteHeader(http.StatusNotFound)
	case r.URL.Path == "/capabilities":
		_, _ = w.Write([]byte(p.capabilities))
	case r.URL.Path == "/allocations" && p.readsSize:
		w.WriteHeader(http.StatusBadRequest)
	default:
		_, _ = w.Write([]byte(`{"cid":"` + cidA.String() + `"}`))
	}
}

func (p *versionedPeer) seen() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.requests)
}

func clientOfHandler(t *testing.T, handler http.Handler) *client.Client {
	t.Helper()
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	c, err := client.New(client.Config{Addrs: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestOptionsThatAPeerWouldIgnoreAreRefused(t *testing.T) {
	const advertised = `{"routes":[{"method":"POST","path":"/pins/{cid}","parameters":["name","meta-KEY","protect"]}]}`
	protect := api.PinOptions{Protect: true, Metadata: map[string]string{"a": "b"}}
	for _, tt := range []struct {
		name    string
		peer    *versionedPeer
		options api.PinOptions
		refused string // parameter named in the error; empty if the pin is sent
	}{
		{"first release", &versionedPeer{}, protect, "protect"},
		{"second release", &versionedPeer{readsSize: true}, protect, ""},
		{"no erasure coding", &versionedPeer{capabilities: advertised}, api.PinOptions{Erasure: "4+2"}, "erasure"},
		{"advertised", &versionedPeer{capabilities: advertised}, protect, ""},
		{"not advertised", &versionedPeer{capabilities: advertised}, api.PinOptions{Protect: true, MaxSize: 5}, "max-size"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := clientOfHandler(t, tt.peer).Pin(t.Context(), cidA, tt.options)
			sent := slices.Contains(tt.peer.seen(), "POST /pins/"+cidA.String())
			if tt.refused == "" && (err != nil || !sent) {
				t.Fatalf("sent %v: %v", sent, err)
			}
			if tt.refused != "" && (sent || api.CodeOf(err) != api.CodeUnsupported || !strings.Contains(err.Error(), "ignore "+tt.refused+",")) {
				t.Fatalf("sent %v: %v", sent, err)
			}
		})
	}
}

func TestOldOptionsCostNoExtraRequest(t *testing.T) {
	peer := &versionedPeer{}
	c := clientOfHandler(t, peer)
	if _, err := c.PinPath(t.Context(), cidA.String(), api.PinOptions{Name: "n", Metadata: map[string]string{"a": "b"}}, true); err != nil {
		t.Fatal(err)
	}
	if got := peer.seen(); len(got) != 1 {
		t.Errorf("requests: %v", got)
	}
}

func TestUpgradedPeerIsNoticedAtOnce(t *testing.T) {
	peer := &versionedPeer{}
	c := clientOfHandler(t, peer)
	pin := func(ctx context.Context) error {
		_, err := c.Pin(ctx, cidA, api.PinOptions{Protect: true})
		return err
	}
	if err := pin(t.Context()); api.CodeOf(err) != api.CodeUnsupported {
		t.Fatalf("before the upgrade: %v", err)
	}
	peer.mu.Lock()
	peer.readsSize = true
	peer.mu.Unlock()
	if err := pin(t.Context()); err != nil {
		t.Fatalf("after the upgrade: %v", err)
	}
}

func TestAdvertisedCapabilities(t *testing.T) {
	service := &fake.Service{}
	got, err := clientOfHandler(t, restapi.New(service, nil, restapi.Config{})).Capabilities(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ method, path, reads, ignores string }{
		{"DELETE", "/pins/" + cidA.String(), "dry-run", "protect"},
		{"DELETE", "/pins/ipns/example.org/a/b", "dry-run", "local"},
		{"POST", "/pins/" + cidA.String() + "/recover", "local", "protect"},
		{"POST", "/pins/recover", "local", "name"},
		{"POST", "/add", "meta-anything", "dry-run"},
	} {
		route, ok := got.Route(tt.method, tt.path)
		if ignored := route.Ignored(map[string][]string{tt.reads: nil, tt.ignores: nil}); !ok || !slices.Equal(ignored, []string{tt.ignores}) {
			t.Errorf("%s %s: found %v, ignores %v", tt.method, tt.path, ok, ignored)
		}
	}
	if route, ok := got.Route("GET", "/pins/a/b/c"); ok {
		t.Errorf("an unknown path matches %+v", route)
	}
}
