package remote_test

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/node/remote"
)

type oneRule multihash.Multihash

func (oneRule) HasRules() bool                                  { return true }
func (r oneRule) Denies(hash multihash.Multihash) (bool, error) { return bytes.Equal(r, hash), nil }

func TestDeniedContentIsNotForwarded(t *testing.T) {
	file, bad, top := merkledag.NewRawNode([]byte("content")), unixfs.EmptyDirNode(), unixfs.EmptyDirNode()
	ok(t, bad.AddNodeLink("file", file))
	ok(t, top.AddNodeLink("bad", bad))
	ok(t, top.AddNodeLink("good", file))
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	config := remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t)}
	config.Denied = config.Denied.With(oneRule(bad.Cid().Hash()))
	n := reach(t, connect(t, config))
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{file, bad, top}))
	expand := strings.NewReplacer("TOP", top.Cid().String(), "BAD", bad.Cid().String()).Replace
	for _, c := range []struct {
		command, stdin string
		denied         bool
	}{
		{"block/get?arg=BAD", "", true},
		{"ls/BAD", "", true},
		{"cat?arg=/ipfs/BAD/file", "", true},
		{"cat?arg=TOP/bad/file", "", true},
		{"cat", "TOP/good\nTOP/bad/file\n", true},
		{"get?arg=TOP", "", true},
		{"dag/export?arg=TOP", "", true},
		{"files/cp?arg=/ipfs/TOP/bad&arg=/bad", "", true},
		{"files/cp?arg=/ipfs/TOP&arg=/top", "", false},
		{"files/read?arg=/top/bad", "", true},
		{"files/read?arg=/top/good", "", false},
		{"cat?arg=TOP/good", "", false},
		{"cat", "TOP/good\n", false},
		{"get?arg=TOP/good", "", false},
	} {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/api/v0/"+expand(c.command), nil)
		if c.stdin != "" {
			r = httptest.NewRequest(r.Method, r.RequestURI,
				strings.NewReader("--b\r\nContent-Disposition: form-data; name=file; filename=stdin\r\n\r\n"+expand(c.stdin)+"\r\n--b--\r\n"))
			r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		}
		n.RPC().ServeHTTP(w, r)
		if strings.Contains(w.Body.String(), "denylist") != c.denied || (w.Code != http.StatusOK) != c.denied {
			t.Errorf("%+v: %d %.300s", c, w.Code, w.Body)
		}
	}
}
