package ipfsproxy

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"mime/multipart"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/client/rpc"
	oldcmds "github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/corehttp"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"

	"github.com/holdfast-ipfs/holdfast/api"
)

// kuboNode is an in-memory IPFS node and its RPC handler.
type kuboNode struct {
	api     coreiface.CoreAPI
	handler http.Handler
}

func newKubo(t *testing.T) kuboNode {
	t.Helper()
	node, err := core.NewNode(t.Context(), &core.BuildCfg{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = node.Close() })
	kubo, err := coreapi.NewCoreAPI(node)
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0") // for its address only
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	commands := oldcmds.Context{ReqLog: &oldcmds.ReqLog{}, ConstructNode: func() (*core.IpfsNode, error) { return node, nil }}
	handler, err := corehttp.MakeHandler(node, listener, corehttp.CommandsOption(commands))
	if err != nil {
		t.Fatal(err)
	}
	return kuboNode{kubo, handler}
}

// kuboAdder adds through a Kubo node, so that responses can be compared.
type kuboAdder struct{ kubo coreiface.CoreAPI }

func (k kuboAdder) Add(ctx context.Context, upload *multipart.Reader, params api.AddParams, emit func(api.AddedOutput) error) error {
	top, err := files.NewFileFromPartReader(upload, "multipart/form-data")
	if err != nil {
		return err
	}
	if params.Wrap {
		top = files.NewSliceDirectory([]files.DirEntry{files.FileEntry("", top)})
	}
	entries := top.Entries()
	for entries.Next() {
		events := make(chan any, 1<<10)
		_, err := k.kubo.Unixfs().Add(ctx, entries.Node(), options.Unixfs.CidVersion(params.CidVersion), options.Unixfs.RawLeaves(params.RawLeaves),
			options.Unixfs.Progress(params.Progress), options.Unixfs.Events(events),
			options.Unixfs.Chunker(params.Chunker), kuboUnixfs(params.Unixfs))
		if err != nil {
			return err
		}
		close(events)
		for event := range events {
			e := event.(*coreiface.AddEvent)
			out := api.AddedOutput{Name: entries.Name(), Bytes: uint64(e.Bytes), Mode: entries.Node().Mode(), Mtime: entries.Node().ModTime()}
			if _, isDir := entries.Node().(files.Directory); isDir {
				out.Name = strings.Trim(entries.Name()+"/"+e.Name, "/")
			}
			if e.Path != (path.ImmutablePath{}) {
				out.Cid = api.NewCid(e.Path.RootCid())
				out.Size, _ = strconv.ParseUint(e.Size, 10, 64)
			}
			if err := emit(out); err != nil {
				return err
			}
		}
	}
	return entries.Err()
}

// kuboUnixfs converts the parsed parameters to Kubo's options.
func kuboUnixfs(u api.UnixfsParams) options.UnixfsAddOption {
	return func(settings *options.UnixfsAddSettings) error {
		settings.Inline, settings.InlineLimit = u.Inline, u.InlineLimit
		settings.MaxFileLinks, settings.MaxFileLinksSet = u.FileLinks, u.FileLinks != 0
		settings.MaxDirectoryLinks, settings.MaxDirectoryLinksSet = u.DirectoryLinks, u.DirectoryLinks != 0
		settings.MaxHAMTFanout, settings.MaxHAMTFanoutSet = u.HAMTFanout, u.HAMTFanout != 0
		settings.PreserveMode, settings.PreserveMtime, settings.Mode, settings.Mtime = u.KeepMode, u.KeepMtime, u.Mode, u.Mtime
		settings.IncludeEmptyDirs, settings.IncludeEmptyDirsSet = !u.NoEmptyFolders, true
		return nil
	}
}

// reply is a response as the client sees it.
type reply struct {
	status  int
	header  http.Header
	body    string
	trailer http.Header
}

func (r reply) String() string {
	var out strings.Builder
	fmt.Fprintf(&out, "%d\n", r.status)
	for _, name := range slices.Sorted(maps.Keys(r.header)) {
		fmt.Fprintf(&out, "%s: %q\n", name, r.header[name])
	}
	fmt.Fprintf(&out, "%s\ntrailer %v", r.body, r.trailer)
	return out.String()
}

// truncatedMark is appended by send to a body whose connection ended early.
const truncatedMark = "\n(broken off)"

func send(t *testing.T, server *httptest.Server, method, target string, header http.Header, tree func() files.Directory) reply {
	t.Helper()
	var body io.Reader
	if tree != nil {
		form := files.NewMultiFileReader(tree(), true, false)
		all, err := io.ReadAll(form)
		if err != nil {
			t.Fatal(err)
		}
		body = bytes.NewReader(all)
		header = maps.Clone(header)
		if header == nil {
			header = http.Header{}
		}
		header.Set("Content-Type", "multipart/form-data; boundary="+form.Boundary())
	}
	req, err := http.NewRequestWithContext(t.Context(), method, server.URL+target, body)
	if err != nil {
		t.Fatal(err)
	}
	for name, values := range header {
		req.Header[name] = values
	}
	resp, err := server.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		text = append(text, truncatedMark...)
	}
	resp.Header.Del("Date")
	// Whether an error response closes the connection or has a Content-Length depends on how much of
	// the upload the server has read.
	if resp.StatusCode >= 400 {
		resp.Header.Del("Content-Length")
	}
	if resp.Close && resp.StatusCode < 400 {
		resp.Header.Set("Connection", "close") // net/http's client strips this header
	}
	return reply{resp.StatusCode, resp.Header, string(text), resp.Trailer}
}

const (
	emptyDir  = "QmUNLLsPACCz1vLxQVkXqqLX5R1X345qqfHbsf67hvA3Nn"
	emptyFile = "QmbFMke1KXqnYyBBWxB74N4c5SBnJMVAiMNRcGu6x1AwQH"
)

// TestSameAsKubo sends the same sequence of requests to a Kubo node and to a proxy, and compares
// the complete responses.
func TestSameAsKubo(t *testing.T) {
	alone, behind := newKubo(t), newKubo(t)
	cluster := newFakeCluster()
	cluster.resolve = func(ctx context.Context, text api.Path) (api.Cid, error) {
		p, err := path.NewPath(string(text))
		if err != nil {
			return api.Cid{}, err
		}
		found, _, err := behind.api.ResolvePath(ctx, p)
		if err != nil {
			return api.Cid{}, err
		}
		return api.NewCid(found.RootCid()), nil
	}
	kubo := httptest.NewServer(alone.handler)
	defer kubo.Close()
	proxy := httptest.NewServer(New(Deps{Service: cluster, Replacements: cluster, Adder: kuboAdder{behind.api}, Node: behind.handler, HoldOff: cluster.lease}, Config{}))
	defer proxy.Close()
	tree := func() files.Directory {
		return files.NewMapDirectory(map[string]files.Node{"d": files.NewMapDirectory(map[string]files.Node{
			"empty": files.NewBytesFile(nil), "f": files.NewBytesFile([]byte("hello\n"))})})
	}
	lines := oneFile(emptyDir + "\n" + emptyFile + "\r\n")
	for _, c := range []struct {
		method, target string
		header         http.Header
		tree           func() files.Directory
		late           bool // Kubo reports the error in the trailer; the proxy uses the status or an output
	}{
		{target: "/api/v0/add?progress=true", tree: tree},
		{target: "/api/v0/add?wrap-with-directory=true&cid-version=1", tree: tree},
		{target: "/api/v0/add?pin=false", tree: tree},
		{target: "/api/v0/add?cid-base=base32", tree: tree},
		{target: "/api/v0/add"},
		{target: "/api/v0/add?progress=maybe", tree: tree},
		{target: "/api/v0/add?pin=false&pin-name=x", tree: tree},
		{target: "/api/v0/add?inline=true", tree: tree},
		{target: "/api/v0/add?inline=true&inline-limit=4", tree: tree},
		{target: "/api/v0/add?inline=true&inline-limit=129", tree: tree},
		{target: "/api/v0/add?max-file-links=2&chunker=size-2", tree: tree},
		{target: "/api/v0/add?max-directory-links=1", tree: tree},
		{target: "/api/v0/add?max-directory-links=1&max-hamt-fanout=8", tree: tree},
		{target: "/api/v0/add?mode=0644", tree: tree},
		{target: "/api/v0/add?mode=420&mtime=1700000000&mtime-nsecs=5&cid-version=1", tree: tree},
		{target: "/api/v0/add?mtime=-5", tree: tree},
		{target: "/api/v0/add?mtime=5&mtime-nsecs=1000000000", tree: tree},
		{target: "/api/v0/add?mtime-nsecs=5", tree: tree},
		{target: "/api/v0/add?mode=0644&raw-leaves=true", tree: tree},
		{target: "/api/v0/add?preserve-mode=true&preserve-mtime=true", tree: tree},
		{target: "/api/v0/add?empty-dirs=false", tree: tree},
		{target: "/api/v0/add?fscache=true", tree: tree},
		{target: "/api/v0/add?to-files=/", tree: tree},
		{target: "/api/v0/add?to-files", tree: oneFile("named")},
		{target: "/api/v0/add?to-files=/new", tree: oneFile("renamed")},
		{target: "/api/v0/add?to-files=new", tree: tree, late: true},
		{target: "/api/v0/add?to-files=/missing/", tree: tree, late: true},
		{target: "/api/v0/add?to-files=/new/", tree: tree, late: true},
		{target: "/api/v0/add?to-files=/&only-hash=true", tree: tree},
		{target: "/api/v0/add?to-files=/&wrap-with-directory=true", tree: tree},
		{target: "/api/v0/files/ls?long=true"},
		{target: "/api/v0/add?hash=blake3&cid-version=0", tree: tree},
		{target: "/api/v0/pin/rm?arg=" + emptyFile},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&encoding=json&stream-channels=true"},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&arg=/ipfs/" + emptyDir},
		{target: "/api/v0/pin/add/" + emptyFile},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&name=mine"},
		{target: "/api/v0/pin/ls?name=min&stream=true"},
		{target: "/api/v0/pin/ls?name=min"},
		{target: "/api/v0/pin/ls?name=min&encoding=text"},
		{target: "/api/v0/pin/ls?name=min&encoding=text&quiet=true&stream=true"},
		{target: "/api/v0/pin/ls?arg=" + emptyFile + "&names=true"},
		{target: "/api/v0/pin/add?arg=ipfs://" + emptyFile + "&cid-base=base32"},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&encoding=text"},
		{target: "/api/v0/pin/add", tree: lines},
		{target: "/api/v0/pin/add"},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&recursive=sometimes"},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&recursive="},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&r=true&recursive=true&recursive=false"},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&cid-base=base7"},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&name=" + strings.Repeat("n", 256)},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&encoding=yaml"},
		{target: "/api/v0/pin/ls?arg=" + emptyFile},
		{target: "/api/v0/pin/ls?arg=" + emptyFile + "&stream=true&names=true"},
		{target: "/api/v0/pin/ls?arg=" + emptyFile + "&type=recursive"},
		{target: "/api/v0/pin/ls?arg=" + emptyFile + "&type=direct"},
		{target: "/api/v0/pin/ls?arg=" + emptyFile + "&type=round"},
		{target: "/api/v0/pin/verify"},
		{target: "/api/v0/pin/verify?quiet=true&encoding=text"},
		{target: "/api/v0/pin/verify?verbose=true&quiet=true"},
		{target: "/api/v0/pin/ls?type=direct"},
		{target: "/api/v0/pin/ls?type=direct&stream=true"},
		{target: "/api/v0/pin/ls?name=min&stream=true"},
		{target: "/api/v0/pin/ls?name=min"},
		{target: "/api/v0/pin/ls?name=min&encoding=text"},
		{target: "/api/v0/pin/ls?name=min&encoding=text&quiet=true&stream=true"},
		{target: "/api/v0/pin/ls?arg=" + emptyFile + "&arg=bafkqaaa&s=true", late: true},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&recursive=false"},
		{target: "/api/v0/pin/rm?arg=" + emptyFile + "&recursive=false"},
		{target: "/api/v0/pin/update?arg=" + emptyFile},
		{target: "/api/v0/pin/update?arg=" + emptyFile + "&arg=" + emptyFile},
		{target: "/api/v0/pin/update?arg=bafkqaaa&arg=" + emptyFile},
		{target: "/api/v0/pin/update?arg=" + emptyFile + "&arg=" + emptyDir},
		{target: "/api/v0/pin/rm?arg=" + emptyFile + "&arg=" + emptyDir},
		{target: "/api/v0/pin/rm?arg=" + emptyFile},
		{target: "/api/v0/pin/rm"},
		{target: "/api/v0/pin/add?progress=true&arg=" + emptyFile},
		{target: "/api/v0/pin/rm?arg=" + emptyFile},
		{target: "/api/v0/pin/add?progress=true&encoding=text&arg=" + emptyFile},
		{target: "/api/v0/pin/rm?arg=" + emptyFile},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&recursive=false"},
		{target: "/api/v0/pin/add?arg=" + emptyFile + "&recursive=false&encoding=text"},
		{target: "/api/v0/pin/ls?arg=" + emptyFile},
		{target: "/api/v0/pin/rm?arg=" + emptyFile + "&recursive=false"},
		{target: "/api/v0/pin/ls?type=direct", header: http.Header{"Origin": {"http://example.com"}}},
		{target: "/api/v0/pin/ls?type=direct", header: http.Header{"Referer": {"http://example.com/x"}}},
		{target: "/api/v0/pin/ls?type=direct", header: http.Header{"User-Agent": {"Mozilla/5.0"}}},
		{target: "/api/v0/pin/ls?type=direct", header: http.Header{"Origin": {"chrome-extension://nibjojkomfdiaoajekhjakgkdhaomnch"}}},
		{method: http.MethodGet, target: "/api/v0/pin/ls"},
		{method: http.MethodOptions, target: "/api/v0/pin/ls"},
		{target: "/api/v0/block/put?pin=true", tree: oneFile("any bytes")},
		{target: "/api/v0/block/put?pin=true&mhtype=nonsense", tree: lines},
		{target: "/api/v0/block/put?pin=true&encoding=text", tree: oneFile("any bytes")},
		{target: "/api/v0/block/put?pin=true&enc=xml", tree: oneFile("any bytes")},
		{target: "/api/v0/dag/put?pin=true&encoding=text&cid-base=base36", tree: oneFile(`{"a":1}`)},
		{target: "/api/v0/dag/put?pin=true&encoding=xml", tree: oneFile(`{"a":1}`)},
		{target: "/api/v0/dag/put?pin=true&encoding=text", tree: oneFile(`{"a":`)},
		{target: "/api/v0/add?encoding=xml", tree: tree},
		{target: "/api/v0/pin/add?encoding=xml&arg=" + emptyFile},
		{target: "/api/v0/pin/update?encoding=xml&arg=" + emptyFile + "&arg=" + emptyFile},
		{target: "/api/v0/pin/rm?encoding=xml&arg=" + emptyFile},
		{target: "/api/v0/pin/rm?encoding=xml&arg=" + emptyFile},
		{target: "/api/v0/ping?count=1&arg=nobody"},
		{target: "/api/v0/dag/put?pin=true", tree: oneFile(`{"a":[1,2]}`)},
		{target: "/api/v0/dag/put?pin=true", tree: oneFile(`{"a":`)},
		{target: "/api/v0/block/put?pin=perhaps", tree: lines},
		{target: "/api/v0/dag/put?pin=true&pin=false", tree: oneFile("{}")},
		{target: "/api/v0/dag/import?local-only=true&pin-roots=true", tree: lines},
		{target: "/api/v0/cat/" + emptyFile},
		{target: "/api/v0/cat/"},
		{target: "/api/v0/add/x/y"},
		{target: "/api/v0/Pin/ls"},
		{method: http.MethodHead, target: "/api/v0/nonsense"},
		{method: http.MethodPut, target: "/api/v0/shutdown"},
		{target: "/api/v0/dag/put?pin=false", tree: oneFile(`{"b":[1,2]}`)},
		{target: "/api/v0/dag/import"},
		{target: "/api/v0/version"},
		{target: "/api/v0/cat?arg=/ipfs/" + emptyFile},
		{target: "/api/v0/nonsense"},
		{target: "/api/v0/pin"},
		{target: "/"},
	} {
		if c.method == "" {
			c.method = http.MethodPost
		}
		t.Run(c.method+" "+c.target, func(t *testing.T) {
			want := send(t, kubo, c.method, c.target, c.header, c.tree)
			got := send(t, proxy, c.method, c.target, c.header, c.tree)
			if c.late {
				text := want.trailer.Get(streamErrorTrailer)
				body := strings.HasPrefix(got.body, want.body) && strings.HasSuffix(got.body, truncatedMark) // the completed outputs, then the error
				if text == "" || got.status != 500 && !body || !strings.Contains(got.body, strings.Trim(strconv.Quote(text), `"`)) {
					t.Errorf("got\n%s\nwant the error of\n%s", got, want)
				}
				return
			}
			if got.String() != want.String() {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// oneFile returns an upload of one file.
func oneFile(text string) func() files.Directory {
	return func() files.Directory {
		return files.NewMapDirectory(map[string]files.Node{"x": files.NewBytesFile([]byte(text))})
	}
}

// A block that is too large to exchange could never be replicated, so it is not stored.
func TestBigBlocks(t *testing.T) {
	behind, cluster := newKubo(t), newFakeCluster()
	server := httptest.NewServer(New(Deps{Service: cluster, Replacements: cluster, Adder: kuboAdder{behind.api}, Node: behind.handler, HoldOff: cluster.lease}, Config{}))
	defer server.Close()
	big := strings.Repeat("b", 2<<20+1)
	for _, c := range []struct {
		target, text string
		status, pins int
	}{
		{"block/put?pin=true&allow-big-block=true", "small", 200, 1},
		{"block/put?pin=true&allow-big-block=true", big, 400, 1},
		{"block/put?pin=true", big, 500, 1},
		{"dag/put?pin=true&allow-big-block=true", `"` + big + `"`, 400, 1},
		{"block/put?pin=false&allow-big-block=true", big, 400, 1},
	} {
		got := send(t, server, http.MethodPost, "/api/v0/"+c.target, nil, oneFile(c.text))
		if got.status != c.status || len(cluster.pins) != c.pins || c.status == 400 && !strings.Contains(got.body, "peers cannot exchange") {
			t.Errorf("%s: %d pins, %s", c.target, len(cluster.pins), got)
		}
	}
}

// TestKuboGoClient uses Kubo's own Go client against the proxy.
func TestKuboGoClient(t *testing.T) {
	behind, cluster := newKubo(t), newFakeCluster()
	server := httptest.NewServer(New(Deps{Service: cluster, Replacements: cluster, Adder: kuboAdder{behind.api}, Node: behind.handler, HoldOff: cluster.lease}, Config{}))
	defer server.Close()
	client, err := rpc.NewURLApiWithClient(server.URL, server.Client())
	if err != nil {
		t.Fatal(err)
	}
	root, err := client.Unixfs().Add(t.Context(), files.NewBytesFile([]byte("one")))
	if err != nil {
		t.Fatal(err)
	}
	if err := client.Pin().Add(t.Context(), root, options.Pin.Name("n")); err != nil {
		t.Fatal(err)
	}
	if _, pinned, err := client.Pin().IsPinned(t.Context(), root); err != nil || !pinned {
		t.Errorf("pinned %v, %v", pinned, err)
	}
	pins := make(chan coreiface.Pin, 8)
	if err := client.Pin().Ls(t.Context(), pins, options.Pin.Ls.Detailed(true)); err != nil {
		t.Fatal(err)
	}
	if pin := <-pins; pin.Name() != "n" || pin.Path().RootCid() != root.RootCid() {
		t.Errorf("pin %v %q", pin.Path(), pin.Name())
	}
	got, err := client.Unixfs().Get(t.Context(), root)
	if err != nil {
		t.Fatal(err)
	}
	if data, err := io.ReadAll(files.ToFile(got)); err != nil || string(data) != "one" {
		t.Errorf("%q, %v", data, err)
	}
	if err := client.Pin().Rm(t.Context(), root); err != nil {
		t.Fatal(err)
	}
	if err := client.Pin().Rm(t.Context(), root); err == nil || err.Error() != "not pinned or pinned indirectly" {
		t.Error(err)
	}
	if _, pinned, err := client.Pin().IsPinned(t.Context(), root); err != nil || pinned {
		t.Errorf("pinned %v, %v", pinned, err)
	}
}
