package dev

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// tenant is a caller of one peer: a token of a namespace, or an administrator if it has none.
type tenant struct {
	*client.Client
	t     testing.TB
	peer  Peer
	token api.Token
}

// must returns a function that unwraps a result, or fails the test.
func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func collect[T any](items iter.Seq2[T, error]) (out []T, _ error) {
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		out = append(out, item)
	}
	return out, nil
}

func wantCode(t testing.TB, what string, err error, code api.Code) {
	t.Helper()
	if api.CodeOf(err) != code {
		t.Errorf("%s: got %v, want %s", what, err, code)
	}
}

// eventually waits until done returns true.
func eventually(t testing.TB, what string, done func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for !done() {
		if !backoff.Sleep(ctx, 10*time.Millisecond) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func connectAs(t testing.TB, p Peer, token api.Token) tenant {
	c := must(client.New(client.Config{Addrs: []string{p.REST}, Token: token.Secret, Read: api.ReadPoint{Consistent: true}}))(t)
	return tenant{Client: c, t: t, peer: p, token: token}
}

// newTenant creates a namespace, and returns a caller of p that may read, pin, unpin and add in it.
func newTenant(t testing.TB, p Peer, name string, settings api.NamespaceChange) tenant {
	t.Helper()
	admin := connectAs(t, p, api.Token{})
	eventually(t, "the cluster has namespaces", func() bool {
		_, err := collect(admin.Tokens(t.Context(), api.DefaultNamespace))
		return api.CodeOf(err) != api.CodeUnsupported
	})
	if name != api.DefaultNamespace {
		must(admin.CreateNamespace(t.Context(), name, settings))(t)
	}
	scopes := api.NewScopes(api.ScopeRead, api.ScopePin, api.ScopeUnpin, api.ScopeAdd)
	return connectAs(t, p, must(admin.CreateToken(t.Context(), api.Token{Namespace: name, Scopes: scopes}))(t))
}

// store puts text into the peer's node without pinning it, in blocks of 16 bytes.
func (c tenant) store(text string) (root api.Cid) {
	c.t.Helper()
	params := api.NewAddParams()
	params.NoPin, params.Chunker = true, "size-16"
	files := client.Files{Paths: []string{"-"}, Stdin: strings.NewReader(text)}
	admin := connectAs(c.t, c.peer, api.Token{})
	if err := admin.AddPaths(c.t.Context(), files, params, func(out api.AddedOutput) error { root = out.Cid; return nil }); err != nil {
		c.t.Fatal(err)
	}
	return root
}

// pinAndWait pins id and waits until every holder has it.
func (c tenant) pinAndWait(id api.Cid, options api.PinOptions) {
	c.t.Helper()
	must(c.Pin(c.t.Context(), id, options))(c.t)
	must(c.WaitFor(c.t.Context(), id, api.StatusPinned, 0, time.Millisecond))(c.t)
}

// call sends a request to the listener at addr and returns the response.
func (c tenant) call(addr, method, path, body string, header ...string) (int, string) {
	c.t.Helper()
	_, host, err := manet.DialArgs(multiaddr.StringCast(addr))
	r := must(http.NewRequestWithContext(c.t.Context(), method, "http://"+must(host, err)(c.t)+path, strings.NewReader(body)))(c.t)
	if c.token.Secret != "" {
		r.Header.Set("Authorization", "Bearer "+c.token.Secret)
	}
	if len(header) > 0 {
		r.Header.Set(header[0], header[1])
	}
	response := must(http.DefaultClient.Do(r))(c.t)
	defer response.Body.Close()
	return response.StatusCode, string(must(io.ReadAll(response.Body))(c.t))
}

// pinningResponse holds the fields of every response of the Pinning Service API.
type pinningResponse struct {
	RequestID, Status, Created string
	Pin                        struct{ Cid, Name string }
	Info                       map[string]string
	Count                      int
	Results                    []pinningResponse
	Error                      struct{ Reason string }
}

// pinning calls the Pinning Service API and checks the HTTP status.
func (c tenant) pinning(want int, method, path, body string, header ...string) (out pinningResponse) {
	c.t.Helper()
	status, text := c.call(c.peer.Pinsvc, method, "/pins"+path, body, header...)
	if status != want || text != "" && json.Unmarshal([]byte(text), &out) != nil {
		c.t.Fatalf("%s /pins%s: got %d %s, want %d", method, path, status, text, want)
	}
	return out
}
