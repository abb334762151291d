package upload

import (
	"bytes"
	"context"
	"encoding/base64"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
)

func (w *world) members() (ids []peer.ID) {
	for _, p := range w.peers {
		ids = append(ids, p.id)
	}
	return ids
}

func (w *world) member(id peer.ID) *testPeer { return w.peers[slices.Index(w.members(), id)] }

func (w *world) view(id peer.ID) (api.PeerView, bool) {
	if since := w.member(id).downSince; !since.IsZero() {
		return api.PeerView{State: api.PeerDown, Silent: time.Since(since)}, true
	}
	return api.PeerView{State: api.PeerUp}, true
}

func (w *world) RelayUpload(ctx context.Context, to peer.ID, r api.UploadRequest, body io.Reader) (api.UploadResponse, error) {
	if !w.member(to).downSince.IsZero() {
		return api.UploadResponse{}, errBroken
	}
	stream, sender := io.Pipe()
	done := make(chan api.UploadResponse)
	go func() {
		response := w.member(to).service.ServeRelayed(api.WithCaller(ctx, api.Caller{}), r, stream)
		stream.Close()
		done <- response
	}()
	_, _ = io.Copy(sender, body)
	sender.Close()
	return <-done, nil
}

func (w *world) Uploads(_ context.Context, to peer.ID, q api.UploadQuery) ([]api.Upload, error) {
	return w.member(to).service.Local(q), nil
}

// balancer passes requests in turn to the peers that are up, and refuses a body over maxBody bytes.
type balancer struct {
	world   *world
	maxBody int64
	turn    int
}

func (b *balancer) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	up := slices.DeleteFunc(slices.Clone(b.world.peers), func(p *testPeer) bool { return !p.downSince.IsZero() })
	if b.turn++; r.ContentLength > b.maxBody {
		w.WriteHeader(http.StatusRequestEntityTooLarge)
	} else {
		up[b.turn%len(up)].ServeHTTP(w, r.Clone(r.Context()))
	}
	return w.Result(), nil
}

func (w *world) balanced(t *testing.T, maxBody int64) *client.Client {
	c, err := client.New(client.Config{Namespace: "acme", HTTPClient: &http.Client{Transport: &balancer{world: w, maxBody: maxBody}}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// threePeers returns a cluster in which acme has a quota of that many bytes.
func threePeers(t *testing.T, quota uint64) (w *world, a, b, c *testPeer) {
	w = newWorld()
	w.namespaces["acme"] = api.Namespace{Name: "acme", Quota: api.Quota{MaxBytes: quota}}
	return w, w.peer(t), w.peer(t), w.peer(t)
}

// withUnnamedID gives an upload an ID as earlier versions did, and returns its new path.
func (p *testPeer) withUnnamedID(at string) string {
	short := at[:len(basePath)+unnamedIDLength]
	for _, suffix := range []string{recordSuffix, dataSuffix} {
		if err := p.fs.Rename(at+suffix, short+suffix); err != nil {
			p.t.Fatal(err)
		}
	}
	p.open()
	return short
}

func TestAnyPeerContinuesAnUpload(t *testing.T) {
	for _, unnamed := range []bool{false, true} {
		inBubble(t, func(t *testing.T) {
			w, a, b, c := threePeers(t, 100)
			at, data := a.create(100), noise(100)
			if unnamed {
				at = a.withUnnamedID(at)
			}
			b.patch(at, 0, bytes.NewReader(data[:40])).want(t, 204, "")
			c.patch(at, 0, bytes.NewReader(data)).want(t, 409, api.CodeConflict)
			c.do("DELETE", at, nil, "As", "other").want(t, 404, api.CodeNotFound)
			a.downSince = time.Now()
			c.patch(at, 40, bytes.NewReader(data[40:])).want(t, 423, api.CodeUnavailable)
			a.downSince = time.Time{}

			stalled, sender := io.Pipe()
			defer sender.Close()
			go b.patch(at, 40, stalled)
			_, _ = sender.Write(data[40:60])
			synctest.Wait()
			c.wantState(at, 60, "")
			c.patch(at, 60, unsized(data[60:])).want(t, 204, "")
			b.wantState(at, 100, cidOf(data).String())
			if by := w.added[0].by; by.In() != "acme" || by.Token != "acme" {
				t.Errorf("added by %+v", by)
			}
			w.peers = w.peers[1:]
			b.do("DELETE", at, nil).want(t, 404, api.CodeNotFound)
		})
	}
}

// cutLink is a Remote whose relayed requests time out.
type cutLink struct{ Remote }

func (cutLink) RelayUpload(context.Context, peer.ID, api.UploadRequest, io.Reader) (api.UploadResponse, error) {
	time.Sleep(15 * time.Second)
	return api.UploadResponse{}, errBroken
}

func TestRelayDoesNotWaitAcrossACutLink(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w, a, b, c := threePeers(t, 100)
		at, data, start := a.create(100), noise(100), time.Now()
		b.service.deps.Remote = cutLink{w}
		b.service.deps.Unresponsive = func(id peer.ID) bool { return id == a.id }
		b.patch(at, 0, bytes.NewReader(data)).want(t, 423, api.CodeUnavailable)
		if waited := time.Since(start); waited > 0 {
			t.Errorf("the client waited %s before it could try another peer", waited)
		}
		c.patch(at, 0, bytes.NewReader(data)).want(t, 204, "")
	})
}

func TestUploadsAreListedAndCancelledAnywhere(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w, a, b, c := threePeers(t, 100)
		id := path.Base(a.create(60))
		c.create(5, "As", "other")
		b.tryCreate(41).want(t, api.CodeOverQuota.HTTPStatus(), api.CodeOverQuota)
		rest := w.balanced(t, 0)
		for namespace, want := range map[string]int{"acme": 1, api.AllNamespaces: 2, api.DefaultNamespace: 0} {
			for upload, err := range rest.In(namespace).Uploads(t.Context()) {
				if want--; err != nil || namespace == "acme" && (upload.ID != id || upload.Size != 60 || upload.Peer != a.id) {
					t.Errorf("%s lists %+v, %v", namespace, upload, err)
				}
			}
			if want != 0 {
				t.Errorf("%s lacks %d uploads", namespace, want)
			}
		}
		if err := rest.CancelUpload(t.Context(), client.UploadRef{ID: id}); err != nil {
			t.Fatal(err)
		}
		c.do("DELETE", b.create(100), nil, "Tus-Resumable", "").want(t, 204, "")
		if uploads, warning, err := rest.In("other").ListUploads(t.Context()); len(uploads) != 1 || warning != "" || err != nil {
			t.Errorf("with all peers up: %v, %q, %v", uploads, warning, err)
		}
		c.downSince = time.Now()
		if uploads, warning, err := rest.In("other").ListUploads(t.Context()); len(uploads) != 0 || !strings.Contains(warning, c.id.String()) {
			t.Errorf("with a peer down: %v, %q, %v", uploads, warning, err)
		}
	})
}

func TestClientStartsAgainAfterThePeerIsLost(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w, a, _, _ := threePeers(t, 100)
		file := resumableOf(noise(100))
		file.Upload.ID, a.downSince = path.Base(a.create(100)), time.Now()
		root, err := w.balanced(t, 100).AddResumable(t.Context(), file, api.NewAddParams())
		if waited := time.Since(a.downSince); err != nil || root.Cid != cidOf(noise(100)) || waited < lostAfter {
			t.Errorf("after %s: %+v, %v", waited, root, err)
		}
	})
}

func TestClientShrinksChunks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w, _, _, _ := threePeers(t, 0)
		data := noise(300_000)
		if root, err := w.balanced(t, 40_000).AddResumable(t.Context(), resumableOf(data), api.NewAddParams()); err != nil || root.Cid != cidOf(data) {
			t.Errorf("%+v, %v", root, err)
		}
		if _, err := w.balanced(t, 10).AddResumable(t.Context(), resumableOf(data), api.NewAddParams()); api.CodeOf(err) != api.CodeTooLarge {
			t.Errorf("with a limit of 10 bytes: %v", err)
		}
	})
}

func TestMethodOverride(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		const override = "X-HTTP-Method-Override"
		_, a, b, _ := threePeers(t, 0)
		at := a.create(9)
		b.do("POST", at, unsized(noise(4)), override, "PATCH", "Upload-Offset", "0", "Content-Type", chunkType).want(t, 204, "")
		if got := a.do("GET", at, nil, override, "HEAD").Header().Get("Upload-Offset"); got != "4" {
			t.Errorf("offset %q", got)
		}
		a.do("POST", at, nil, override, "DELETE").want(t, 204, "")
		a.do("DELETE", at, nil).want(t, 404, api.CodeNotFound)
		a.do("GET", "/upload-urls", nil, override, "POST").want(t, 405, api.CodeUnsupported)
	})
}

func TestMetadataOfTheApplication(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w, p, _, _ := threePeers(t, 0)
		pair := func(key, value string) string { return key + " " + base64.StdEncoding.EncodeToString([]byte(value)) }
		metadata := pair("hash", "d41d8cd98f00b204e9800998ecf8427e") + "," + pair("format", "mp4") + "," + pair("mode", "0644") + "," + pair("layout", "trickle")
		h := p.tryCreate(0, "Upload-Metadata", metadata).want(t, 201, "").Header()
		if got, params := h.Get(api.HeaderIgnoredMetadata), w.added[0].params; got != "format, hash, mode" || params.Layout != "trickle" || params.OnlyHash {
			t.Errorf("ignored %q, and added with %+v", got, params)
		}
		p.tryCreate(0, "Upload-Metadata", pair("expire-in", "soon")).want(t, 400, api.CodeInvalid)
	})
}
