package content_test

import (
	"archive/tar"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"mime"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestFileRanges(t *testing.T) {
	w := newWorld(t)
	c, _ := w.serve()
	random := rand.New(rand.NewPCG(1, 2))
	for _, size := range []int{0, 1, 4096, 8191, 8192, 8193, 300_000, 300_001} {
		data := randomBytes(1, size)
		path := pathOf(w.file(data))
		if got, err := readAll(c.ReadFile(t.Context(), path, 0, 0)); err != nil || !bytes.Equal(got, data) {
			t.Errorf("size %d: got %d bytes, %v", size, len(got), err)
		}
		for range min(size, 10) {
			offset, length := random.IntN(size), random.IntN(size+1)
			want := data[offset:]
			if length > 0 {
				want = want[:min(length, len(want))]
			}
			if got, err := readAll(c.ReadFile(t.Context(), path, uint64(offset), uint64(length))); err != nil || !bytes.Equal(got, want) {
				t.Errorf("size %d, %d bytes from %d: got %d bytes, %v", size, length, offset, len(got), err)
			}
		}
		if _, err := readAll(c.ReadFile(t.Context(), path, uint64(size)+1, 0)); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("size %d, past the end: %v", size, err)
		}
	}
}

func TestListingPagesThroughShards(t *testing.T) {
	w := newWorld(t)
	c, _ := w.serve()
	var entries []named
	want := map[string]uint64{}
	for i := range 500 {
		name := fmt.Sprintf("%X %%2F?é", i)
		entries, want[name] = append(entries, named{name, w.file(randomBytes(2, i+1))}), uint64(i+1)
	}
	for kind, path := range map[string]string{"plain": pathOf(w.dir(entries...)), "fanout 8": pathOf(w.sharded(8, entries...)),
		"fanout 256": pathOf(w.sharded(256, entries...))} {
		all, err := collect(c.List(t.Context(), path, api.Page{}))
		got := map[string]uint64{}
		for _, entry := range all {
			got[entry.Name] = entry.Size
		}
		if err != nil || len(all) != len(want) || !maps.Equal(got, want) {
			t.Fatalf("%s: %d entries, %v", kind, len(all), err)
		}
		for offset := 0; offset < 600; offset += 70 {
			page, err := collect(c.List(t.Context(), path, api.Page{Offset: offset, Limit: 70}))
			if err != nil || !slices.Equal(page, all[min(offset, 500):min(offset+70, 500)]) {
				t.Errorf("%s: page at %d has %d entries, %v", kind, offset, len(page), err)
			}
		}
		before := w.reads.Load()
		if _, err := collect(c.List(t.Context(), path, api.Page{Limit: 5})); err != nil || w.reads.Load()-before > 50 {
			t.Errorf("%s: five entries took %d blocks, %v", kind, w.reads.Load()-before, err)
		}
		if entry, err := c.Stat(t.Context(), path+"/"+all[7].Name); err != nil || entry != all[7] {
			t.Errorf("%s: %+v, %v", kind, entry, err)
		}
		if _, err := c.Stat(t.Context(), path+"/absent"); api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

func TestArchives(t *testing.T) {
	w := newWorld(t)
	c, _ := w.serve()
	big, small := randomBytes(3, 100_000), w.file([]byte("small"))
	root := w.dir(named{"big", w.file(big)}, named{"empty", w.dir()}, named{"link", w.symlink("../x")},
		named{"sub", w.sharded(8, named{"a", small}, named{"b", small}, named{"zero", w.file(nil)})})
	w.names["example.org"] = api.Path(pathOf(w.dir(named{"site", root})))

	data, err := readAll(c.ReadArchive(t.Context(), "/ipns/example.org/site", api.ArchiveTar))
	w.must(err)
	got := map[string]string{}
	for in := tar.NewReader(bytes.NewReader(data)); ; {
		header, err := in.Next()
		if err == io.EOF {
			break
		}
		w.must(err)
		body, err := io.ReadAll(in)
		w.must(err)
		got[header.Name] = header.Linkname + string(body)
	}
	if want := map[string]string{"site/": "", "site/big": string(big), "site/empty/": "", "site/link": "../x", "site/sub/": "",
		"site/sub/a": "small", "site/sub/b": "small", "site/sub/zero": ""}; !maps.Equal(got, want) {
		t.Errorf("the tar has %v", slices.Sorted(maps.Keys(got)))
	}

	data, err = readAll(c.ReadArchive(t.Context(), "/ipns/example.org/site", api.ArchiveCAR))
	w.must(err)
	want := cid.NewSet()
	w.must(merkledag.Walk(t.Context(), merkledag.GetLinksWithDAG(w.dag), root.Cid(), want.Visit))
	in, err := car.NewBlockReader(bytes.NewReader(data)) // verifies the hashes
	w.must(err)
	for block, err := in.Next(); err != io.EOF; block, err = in.Next() {
		w.must(err)
		if !want.Has(block.Cid()) {
			t.Errorf("block %s is repeated or foreign", block.Cid())
		}
		want.Remove(block.Cid())
	}
	if want.Len() > 0 || !slices.Equal(in.Roots, []cid.Cid{root.Cid()}) {
		t.Errorf("the CAR has the roots %v and lacks %d blocks", in.Roots, want.Len())
	}
}

// INV-END: a download that fails after it began is an error for every client.
func TestMissingBlockInMidStream(t *testing.T) {
	w := newWorld(t)
	c, server := w.serve()
	data := randomBytes(4, 400_000)
	file := w.file(data)
	path, lost := pathOf(file), w.lastLeaf(file).Cid()
	w.must(w.dag.Remove(t.Context(), lost))

	got, err := readAll(c.ReadFile(t.Context(), path, 0, 0))
	if api.CodeOf(err) != api.CodeNotFound || !strings.Contains(err.Error(), lost.String()) || len(got) == 0 || !bytes.HasPrefix(data, got) {
		t.Errorf("file: %d bytes, %v", len(got), err)
	}
	for _, format := range []api.ArchiveFormat{api.ArchiveTar, api.ArchiveCAR} {
		if got, err := readAll(c.ReadArchive(t.Context(), path, format)); api.CodeOf(err) != api.CodeNotFound || bytes.Contains(got, []byte(`{"end"`)) {
			t.Errorf("%s: %d bytes, %v", format, len(got), err)
		}
	}
	for _, route := range []string{"file", "tar", "car"} {
		if resp, body, err := get(t, server+"/content/"+route+path); resp.StatusCode != http.StatusOK || err == nil || bytes.Contains(body, []byte(`{"end"`)) {
			t.Errorf("%s without the Go client: status %d, %v", route, resp.StatusCode, err)
		}
	}
	if got, err := readAll(c.ReadFile(t.Context(), path, 390_000, 7000)); err != nil || !bytes.Equal(got, data[390_000:397_000]) {
		t.Errorf("the range before the missing block: %v", err)
	}
	if resp, _, _ := get(t, server+"/content/file"+path, "Range", "bytes=-10"); resp.StatusCode != http.StatusNotFound ||
		resp.Header.Get("Content-Range") != "" || resp.Header.Get("Content-Type") != "application/json" {
		t.Errorf("a range within the missing block: %d %v", resp.StatusCode, resp.Header)
	}

	conn, err := net.Dial("tcp", strings.TrimPrefix(server, "http://"))
	w.must(err)
	defer conn.Close()
	fmt.Fprintf(conn, "GET /content/car%s HTTP/1.0\r\n\r\n", path)
	if answer, _ := io.ReadAll(conn); !bytes.HasPrefix(answer, []byte("HTTP/1.0 400")) {
		t.Errorf("HTTP/1.0 cannot signal an incomplete archive, but got %.40q", answer)
	}
}

func TestFileWithAWrongSize(t *testing.T) {
	w := newWorld(t)
	c, _ := w.serve()
	for _, stated := range []uint64{0, 99_999, 100_001, 1 << 63} {
		info := unixfs.NewFSNode(unixfs.TFile)
		info.AddBlockSize(stated)
		data, err := info.GetBytes()
		w.must(err)
		path := pathOf(w.linking(merkledag.NodeWithData(data), named{"", w.file(randomBytes(5, 100_000))}))
		if got, err := readAll(c.ReadFile(t.Context(), path, 0, 0)); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("stated size %d: %d bytes, %v", stated, len(got), err)
		}
	}
}

func TestUnsafeNamesAreNotArchived(t *testing.T) {
	w := newWorld(t)
	c, _ := w.serve()
	file := w.file([]byte("x"))
	for _, names := range [][]string{{".."}, {"."}, {""}, {"/etc/passwd"}, {"a/b"}, {"a\x00b"}, {"twice", "twice"}, {strings.Repeat("n", 5000)}} {
		var entries []named
		for _, name := range names {
			entries = append(entries, named{name, file})
		}
		path := pathOf(w.dir(named{"sub", w.dir(entries...)}))
		if _, err := readAll(c.ReadArchive(t.Context(), path, api.ArchiveTar)); api.CodeOf(err) != api.CodeInvalid && api.CodeOf(err) != api.CodeTooLarge {
			t.Errorf("%.20q: %v", names, err)
		}
		if got, err := collect(c.List(t.Context(), path+"/sub", api.Page{})); err != nil || len(got) != len(names) || got[0].Name != names[0] {
			t.Errorf("%.20q: listed %d, %v", names, len(got), err)
		}
	}
}

func TestResponsesAreAttachments(t *testing.T) {
	w := newWorld(t)
	_, server := w.serve()
	const name = "a\"; b\r\nX: <é>.html"
	path := pathOf(w.dir(named{name, w.file([]byte("<!doctype html><script>alert(1)</script>"))})) + "/" + url.PathEscape(name)
	for _, test := range []struct {
		route, ranges, suffix string
		status                int
	}{{"file", "", "", 200}, {"file", "bytes=1-5", "", 206}, {"file", "bytes=0-1,3-9", "", 200}, {"tar", "", ".tar", 200}, {"car", "", ".car", 200}} {
		resp, _, err := get(t, server+"/content/"+test.route+path, "Range", test.ranges, "Accept", "text/html")
		h := resp.Header
		disposition, params, _ := mime.ParseMediaType(h.Get("Content-Disposition"))
		if err != nil || resp.StatusCode != test.status || disposition != "attachment" || params["filename"] != name+test.suffix ||
			h.Get("Content-Type") != "application/octet-stream" || h.Get("X-Content-Type-Options") != "nosniff" ||
			!strings.Contains(h.Get("Content-Security-Policy"), "sandbox") {
			t.Errorf("%+v: %d %v, %v", test, resp.StatusCode, h, err)
		}
	}
}

func TestDenylists(t *testing.T) {
	w := newWorld(t)
	secret, open := w.file([]byte("secret")), w.file([]byte("open"))
	byCid, byPath := w.dir(named{"open", open}, named{"secret", secret}), w.dir(named{"hidden", open})
	w.names["alias.example"], w.names["denied.example"] = api.Path(pathOf(byPath)), api.Path(pathOf(open))
	w.deny(pathOf(secret) + "\n" + pathOf(byPath) + "/hidden\n/ipns/denied.example")
	c, _ := w.serve()
	for _, path := range []string{pathOf(secret), pathOf(byCid) + "/secret", pathOf(byPath) + "/hidden", "/ipns/alias.example/hidden", "/ipns/denied.example"} {
		if _, err := readAll(c.ReadFile(t.Context(), path, 0, 0)); api.CodeOf(err) != api.CodeGone {
			t.Errorf("%s: %v", path, err)
		}
	}
	for path, format := range map[string]api.ArchiveFormat{pathOf(byCid): api.ArchiveCAR, pathOf(byCid) + "/": api.ArchiveTar, pathOf(byPath): api.ArchiveTar} {
		if _, err := readAll(c.ReadArchive(t.Context(), path, format)); api.CodeOf(err) != api.CodeGone {
			t.Errorf("%s as %s: %v", path, format, err)
		}
	}
	if got, err := collect(c.List(t.Context(), pathOf(byCid), api.Page{})); err != nil || got[0].Type != api.EntryFile || got[1].Type != api.EntryUnknown {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestNetworkIsUsedOnlyIfAllowed(t *testing.T) {
	for _, allowed := range []bool{false, true} {
		w := newWorld(t)
		outside := merkledag.NewRawNode([]byte("outside"))
		w.must(w.network.Add(t.Context(), outside))
		w.deps.Network = allowed
		c, _ := w.serve()
		got, err := readAll(c.ReadFile(t.Context(), pathOf(outside), 0, 0))
		if allowed && string(got) != "outside" || !allowed && api.CodeOf(err) != api.CodeNotFound {
			t.Errorf("allowed %t: %q, %v", allowed, got, err)
		}
	}
}

func TestPermissionIsCheckedAtTheRoot(t *testing.T) {
	w := newWorld(t)
	file := w.file([]byte("data"))
	whole, direct, foreign := w.dir(named{"a", file}), w.dir(named{"b", file}), w.dir(named{"c", file})
	w.names["own.example"], w.names["foreign.example"] = api.Path(pathOf(whole)), api.Path(pathOf(foreign)+"/c")
	w.deps.Permit = func(_ context.Context, root api.Cid) (api.PinMode, error) {
		if mode, ok := map[cid.Cid]api.PinMode{whole.Cid(): api.ModeRecursive, direct.Cid(): api.ModeDirect}[root.Cid]; ok {
			return mode, nil
		}
		return "", api.Errorf(api.CodeNotFound, "not pinned")
	}
	c, server := w.serve()
	for path, want := range map[string]api.Code{pathOf(whole) + "/a": "", "/ipns/own.example/a": "", pathOf(direct) + "/b": api.CodeForbidden,
		pathOf(file): api.CodeNotFound, pathOf(foreign) + "/c": api.CodeNotFound, "/ipns/foreign.example": api.CodeNotFound} {
		if _, err := readAll(c.ReadFile(t.Context(), path, 0, 0)); api.CodeOf(err) != want {
			t.Errorf("%s: %v", path, err)
		}
	}
	if _, err := readAll(c.ReadArchive(t.Context(), pathOf(direct), api.ArchiveCAR)); api.CodeOf(err) != api.CodeForbidden {
		t.Errorf("the CAR of a direct pin: %v", err)
	}
	if resp, _, _ := get(t, server+"/content/file"+pathOf(whole)+"/%2E%2E/"+foreign.Cid().String()+"/c"); resp.StatusCode != http.StatusNotFound {
		t.Errorf("a path that climbs out of its root: %d", resp.StatusCode)
	}
}
