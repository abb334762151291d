package ipfsproxy

import (
	"bytes"
	"encoding/binary"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

// formOf returns a multipart body with the boundary "cut".
func formOf(files ...string) string {
	var out strings.Builder
	for _, file := range files {
		out.WriteString("--cut\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\nContent-Type: application/octet-stream\r\n\r\n" + file + "\r\n")
	}
	return out.String() + "--cut--\r\n"
}

// countedBody counts the bytes that are read from a request.
type countedBody struct {
	io.ReadCloser
	count *atomic.Int64
}

func (b countedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	b.count.Add(int64(n))
	return n, err
}

func rawCid(t *testing.T, data string) cid.Cid {
	t.Helper()
	c, err := cid.Prefix{Version: 1, Codec: cid.Raw, MhType: multihash.SHA2_256, MhLength: -1}.Sum([]byte(data))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// carOf is a CAR with one raw block.
func carOf(t *testing.T, data string) string {
	root := rawCid(t, data).Bytes()
	header := bytes.Join([][]byte{[]byte("\xa2\x65roots\x81\xd8\x2a\x58"), {byte(len(root) + 1), 0}, root, []byte("\x67version\x01")}, nil)
	out := append(binary.AppendUvarint(nil, uint64(len(header))), header...)
	return string(append(binary.AppendUvarint(out, uint64(len(root)+len(data))), root...)) + data
}

// No command stores a block over the limit, and the rest of an oversized upload does not reach the node.
func TestBlockLimit(t *testing.T) {
	behind, cluster := newKubo(t), newFakeCluster()
	var read atomic.Int64
	node := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Body != nil {
			r.Body = countedBody{r.Body, &read}
		}
		behind.handler.ServeHTTP(w, r)
	})
	server := httptest.NewServer(New(Deps{Service: cluster, Node: node}, Config{}))
	defer server.Close()
	const limit = 2 << 20
	most, over, huge := strings.Repeat("m", limit), strings.Repeat("o", limit+1), strings.Repeat("h", 12<<20)
	for _, c := range []struct {
		target  string
		files   []string
		refusal string // "" for success
		reads   int64  // max bytes read
	}{
		{"block/put", []string{most, most}, "", 2*limit + 1024},
		{"block/put", []string{over}, "over 2MiB", limit + 1024},
		{"block/put?encoding=text", []string{over}, "over 2MiB", limit + 1024},
		{"block/put?allow-big-block=true", []string{huge}, "over 2MiB", limit + 1024},
		{"block/put?pin=true", []string{huge}, "over 2MiB", limit + 1024},
		{"block/put?pin=true", []string{"small", huge}, "over 2MiB", limit + 1024},
		{"block/put", []string{"small", huge}, "over 2MiB", limit + 1024},
		{"dag/put", []string{"[" + strings.Repeat(" ", 3<<20) + "1]"}, "", 4 << 20},
		{"dag/put?allow-big-block", []string{`"` + over + `"`}, "over 2MiB", limit + 1024},
		{"dag/put", []string{`"` + huge + `"`}, "over 8MiB", 8<<20 + 1024},
		{"dag/import?pin-roots=false", []string{carOf(t, most)}, "", limit + 1024},
		{"dag/import?pin-roots=false&allow-big-block=true", []string{carOf(t, over)}, "over 2MiB", limit + 1024},
	} {
		read.Store(0)
		rec, err := server.Client().Post(server.URL+"/api/v0/"+c.target, "multipart/form-data; boundary=cut", strings.NewReader(formOf(c.files...)))
		if err != nil {
			t.Fatalf("%s: %v", c.target, err)
		}
		body, err := io.ReadAll(rec.Body)
		_ = rec.Body.Close()
		text := string(body) + rec.Trailer.Get(streamErrorTrailer)
		if c.refusal == "" && (err != nil || rec.StatusCode != http.StatusOK) || !strings.Contains(text, c.refusal) || strings.Contains(text, "pass --") {
			t.Errorf("%s: %d %s, %v; want %q", c.target, rec.StatusCode, text, err, c.refusal)
		}
		if read.Load() > c.reads {
			t.Errorf("%s: the node read %d bytes, want at most %d", c.target, read.Load(), c.reads)
		}
	}
	for _, data := range []string{over, huge} {
		if _, err := behind.api.Block().Stat(t.Context(), path.FromCid(rawCid(t, data))); err == nil {
			t.Errorf("a block of %d bytes is stored", len(data))
		}
	}
	if len(cluster.pins) != 0 {
		t.Errorf("%d pins", len(cluster.pins))
	}
}

// A body passes through unchanged or is cut off with the command's error.
func FuzzPartLimiter(f *testing.F) {
	for _, body := range []string{"", "no form", formOf(), formOf("a", "b"), formOf("longer than the limit"), formOf("a")[:60], formOf("a") + "epilogue"} {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		var cutOff atomic.Bool
		from := io.NopCloser(iotest.OneByteReader(strings.NewReader(body)))
		got, err := io.ReadAll(newPartLimiter(from, "cut", blockWriter{maxPart: 8, tooLarge: errBigBlock},
			func(cid.Cid, []byte) error { return nil }, func(error) { cutOff.Store(true) }))
		if cutOff.Load() != (err == errBigBlock) || !strings.HasPrefix(body, string(got)) || !cutOff.Load() && string(got) != body {
			t.Errorf("%q became %q, %v", body, got, err)
		}
	})
}
