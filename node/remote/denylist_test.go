package remote_test

import (
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/node/remote"
)

type rules map[string]bool

func (rules) HasRules() bool                                  { return true }
func (r rules) Denies(hash multihash.Multihash) (bool, error) { return r[hash.String()], nil }

func TestDeniedContentIsNotForwarded(t *testing.T) {
	file, bad, top := merkledag.NewRawNode([]byte("content")), unixfs.EmptyDirNode(), unixfs.EmptyDirNode()
	ok(t, bad.AddNodeLink("file", file))
	ok(t, top.AddNodeLink("bad", bad))
	ok(t, top.AddNodeLink("good", file))
	chunk, long := merkledag.NewRawNode([]byte("denied")), unixfs.NewFSNode(unixfs.TFile)
	large := new(merkledag.ProtoNode) // 20 times "content", then "denied"
	for _, part := range append(slices.Repeat([]*merkledag.RawNode{file}, 20), chunk) {
		long.AddBlockSize(uint64(len(part.RawData())))
		ok(t, large.AddNodeLink("", part))
	}
	data, err := long.GetBytes()
	ok(t, err)
	large.SetData(data)
	k := newKubo(t, filepath.Join(t.TempDir(), "ipfs"), "127.0.0.1:0")
	k.run(t)
	config := remote.Config{URL: k.url(), Owner: test.RandPeerIDFatal(t)}
	config.Denied = config.Denied.With(rules{bad.Cid().Hash().String(): true, chunk.Cid().Hash().String(): true})
	n := reach(t, connect(t, config))
	ok(t, n.PutBlocks(t.Context(), []blocks.Block{file, bad, top, chunk, large}))
	expand := strings.NewReplacer("TOP", top.Cid().String(), "BAD", bad.Cid().String(), "LARGE", large.Cid().String()).Replace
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
		{"cat?arg=LARGE", "", true},
		{"cat?arg=TOP/../LARGE", "", true},
		{"cat?arg=LARGE&offset=141", "", true},
		{"cat?arg=/ipfs/LARGE&offset=139&length=2", "", true},
		{"cat?arg=LARGE&o=139&l=2", "", true},
		{"cat?arg=TOP/good&arg=LARGE&offset=146&length=2", "", true},
		{"cat?arg=LARGE&offset=0x8c&length=1", "", true},
		{"cat?arg=LARGE&length=3", "", false},
		{"cat?arg=LARGE&offset=7&length=7", "", false},
		{"files/cp?arg=/ipfs/LARGE&arg=/large", "", false},
		{"files/read?arg=/large", "", true},
		{"files/read?arg=/large&offset=140&count=1", "", true},
		{"files/read?arg=/large&n=3", "", false},
		{"files/ls?arg=/top/bad", "", true},
		{"files/ls?arg=/top&long=true", "", false},
		{"files/ls", "", false},
		{"files/stat?arg=/ipfs/TOP/bad/file", "", true},
		{"files/cp?arg=/ipfs/TOP/bad/file&arg=/file", "", true},
		{"files/cp?arg=ipfs://TOP/bad/file&arg=/file", "", true},
		{"files/stat?arg=/top/bad", "", false},
		{"refs?arg=TOP&recursive=true", "", true},
		{"refs?arg=TOP", "", false},
		{"refs?arg=TOP/good&r", "", false},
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
	w := httptest.NewRecorder()
	n.RPC().ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/api/v0/files/ls?arg=/absent", nil))
	if !strings.Contains(w.Body.String(), "file does not exist") { // clients look for this text
		t.Errorf("a missing directory: %s", w.Body)
	}
}
