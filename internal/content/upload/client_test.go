package upload

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

var errBroken = errors.New("connection broken")

// network connects a client to peers by host name.
type network struct {
	peers map[string]*testPeer
	// fault, unless nil, is called for each request. It may shorten the body; lose drops the response.
	fault func(*http.Request) (lose bool)
	sent  int // bytes of request bodies
}

func (n *network) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	lose := n.fault != nil && n.fault(r)
	p := n.peers[r.URL.Hostname()]
	if p == nil {
		return nil, errBroken
	}
	var seen bytes.Buffer
	if r.Body != nil {
		r.Body = io.NopCloser(io.TeeReader(r.Body, &seen))
	}
	w := httptest.NewRecorder()
	p.ServeHTTP(w, r)
	if n.sent += seen.Len(); lose {
		return nil, errBroken
	}
	return w.Result(), nil
}

func (n *network) client(t *testing.T, addrs ...string) *client.Client {
	c, err := client.New(client.Config{Addrs: addrs, Namespace: "acme", HTTPClient: &http.Client{Transport: n}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// cut breaks the body of r after n bytes.
func cut(r *http.Request, n int64) {
	if r.Body != nil && n < r.ContentLength {
		r.Body = io.NopCloser(io.MultiReader(io.LimitReader(r.Body, n), failingReader{io.ErrUnexpectedEOF}))
	}
}

func resumableOf(data []byte) client.Resumable {
	return client.Resumable{Name: "f", Content: bytes.NewReader(data), Size: int64(len(data))}
}

func TestClientResumesAfterFaults(t *testing.T) {
	for seed := range uint64(30) {
		inBubble(t, func(t *testing.T) {
			w, random, data := newWorld(), rand.New(rand.NewPCG(seed, 0)), noise(int(seed)*300)
			p := w.peer(t)
			failedAdds := 0
			w.beforePin = func(context.Context) error {
				if len(data) > 0 && random.IntN(3) == 0 {
					failedAdds++
					return api.Errorf(api.CodeNoLeader, "no leader")
				}
				return nil
			}
			n := &network{peers: map[string]*testPeer{"a": p}, fault: func(r *http.Request) bool {
				if random.IntN(4) == 0 {
					p.crash()
				}
				cut(r, random.Int64N(2000))
				return strings.HasPrefix(r.URL.Path, basePath) && random.IntN(3) == 0
			}}
			root, err := n.client(t, "http://down", "http://a").AddResumable(t.Context(), resumableOf(data), api.NewAddParams())
			if err != nil || root.Cid != cidOf(data) || root.Name != "f" || root.Copies != 2 || root.Warning != "keeps its form" || root.Size != uint64(len(data)) {
				t.Fatalf("seed %d: %+v, %v", seed, root, err)
			}
			if n.sent != len(data)+failedAdds || len(w.added) != 1 || w.added[0].by.In() != "acme" {
				t.Errorf("seed %d: sent %d bytes for %d; %d adds", seed, n.sent, len(data), len(w.added))
			}
		})
	}
}

func TestClientContinuesAnEarlierUpload(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w, data := newWorld(), noise(1000)
		n := &network{}
		a := w.peer(t)
		file := resumableOf(data)
		file.Created = func(upload client.UploadRef) error { file.Upload = upload; return nil }
		interrupt := func() {
			file.Upload, n.sent, n.peers = client.UploadRef{}, 0, map[string]*testPeer{"a": a, "b": w.peer(t)}
			n.fault = func(r *http.Request) bool {
				if cut(r, 400); r.Method == http.MethodHead {
					delete(n.peers, "a")
				}
				return false
			}
			if _, err := n.client(t, "http://a").AddResumable(t.Context(), file, api.NewAddParams()); !errors.Is(err, api.ErrUnavailable) {
				t.Fatalf("with the peer down: %v", err)
			}
			n.fault = nil
		}
		finish := func(when string, want int) {
			t.Helper()
			root, err := n.client(t, "http://b", "http://a").AddResumable(t.Context(), file, api.NewAddParams())
			if err != nil || root.Cid != cidOf(data) || n.sent != want {
				t.Errorf("%s: %+v, %v; sent %d bytes, want %d", when, root, err, n.sent, want)
			}
		}
		interrupt()
		n.peers["a"] = a
		finish("when the peer is back", 1000)
		finish("when it is already finished", 1000)
		interrupt()
		finish("when the peer stays down", 1400)
		interrupt()
		n.peers["a"] = a
		if err := n.client(t, "http://a").CancelUpload(t.Context(), file.Upload); err != nil {
			t.Error(err)
		}
		finish("when the upload is gone", 1400)
	})
}

func TestClientDoesNotRetryPermanentErrors(t *testing.T) {
	w, requests := newWorld(), 0
	n := &network{peers: map[string]*testPeer{"a": w.peer(t)}, fault: func(r *http.Request) bool {
		if r.Method == http.MethodPatch {
			requests++
		}
		return false
	}}
	short := resumableOf(noise(10))
	short.Size++
	if _, err := n.client(t, "http://a").AddResumable(t.Context(), short, api.NewAddParams()); !errors.Is(err, api.ErrInvalid) {
		t.Errorf("with a short file: %v", err)
	}
	w.beforePin = func(context.Context) error { return api.Errorf(api.CodeOverQuota, "full") }
	if _, err := n.client(t, "http://a").AddResumable(t.Context(), resumableOf(noise(10)), api.NewAddParams()); !errors.Is(err, api.ErrOverQuota) {
		t.Errorf("over quota: %v", err)
	}
	if requests != 2 || len(w.added) > 0 {
		t.Errorf("%d requests, %d adds", requests, len(w.added))
	}
}

func TestClientUploadURL(t *testing.T) {
	w := newWorld()
	n := &network{peers: map[string]*testPeer{"a": w.peer(t), "b": w.peer(t)}}
	params := api.NewAddParams()
	params.Name, params.MaxSize = "avatar", 10
	create := func() api.UploadURL {
		link, err := n.client(t, "http://a").CreateUploadURL(t.Context(), params, 0)
		if err != nil {
			t.Fatal(err)
		}
		return link
	}
	for addr, link := range map[string]string{"http://b": create().Path, "http://down": "http://a" + create().Path} {
		holder := n.client(t, addr)
		if _, err := holder.UploadTo(t.Context(), link, "f", bytes.NewReader(noise(11))); api.CodeOf(err) != api.CodeTooLarge {
			t.Errorf("too large: %v", err)
		}
		if root, err := holder.UploadTo(t.Context(), link, "f", bytes.NewReader(noise(10))); err != nil || root.Cid != cidOf(noise(10)) {
			t.Errorf("%+v, %v", root, err)
		}
	}
	if a := w.added[0]; a.params.Name != "avatar" || a.by.In() != "acme" || a.names[0] != "f" {
		t.Errorf("added %+v", a)
	}
	if _, err := n.client(t, "http://down").UploadTo(t.Context(), create().Path, "", nil); err == nil || strings.Contains(err.Error(), "hf_") {
		t.Errorf("with the peer down: %v", err)
	}
}
