package upload

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/reserve"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
)

const chunkType = "application/offset+octet-stream"

func (p *testPeer) tryCreate(size int, headers ...string) result {
	return p.do("POST", "/uploads", nil, append(headers, "Upload-Length", strconv.Itoa(size))...)
}

// create returns the path of a new upload.
func (p *testPeer) create(size int, headers ...string) string {
	p.t.Helper()
	return p.tryCreate(size, headers...).want(p.t, 201, "").Header().Get("Location")
}

func (p *testPeer) patch(path string, offset int, body io.Reader, headers ...string) result {
	return p.do("PATCH", path, body, append(headers, "Upload-Offset", strconv.Itoa(offset), "Content-Type", chunkType)...)
}

// wantState checks the offset and the CID, or "", that HEAD returns.
func (p *testPeer) wantState(path string, offset int, cid string) {
	p.t.Helper()
	h := p.do("HEAD", path, nil).want(p.t, 200, "").Header()
	if h.Get("Upload-Offset") != strconv.Itoa(offset) || h.Get(api.HeaderUploadCid) != cid {
		p.t.Fatalf("HEAD returns %v, want offset %d and CID %q", h, offset, cid)
	}
}

// run starts the service and returns a function that stops it.
func (p *testPeer) run() (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	done := make(chan error)
	go func() { done <- p.service.Run(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			p.t.Error(err)
		}
	}
}

func TestUploadSurvivesCrashes(t *testing.T) {
	w, data := newWorld(), noise(3000)
	p := w.peer(t)
	encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
	path := p.do("POST", "/uploads?name=query", nil, "Upload-Length", "3000",
		"Upload-Metadata", "name "+encode("metadata")+",filename "+encode("a/b c")+",cid-version "+encode("1")+",namespace "+encode("other"),
	).want(t, 201, "").Header().Get("Location")
	p.crash()
	p.patch(path, 0, bytes.NewReader(data[:1000])).want(t, 204, "")
	p.crash()
	p.wantState(path, 1000, "")
	p.patch(path, 1000, io.MultiReader(bytes.NewReader(data[1000:1500]), failingReader{io.ErrUnexpectedEOF})).want(t, 503, api.CodeUnavailable)
	p.crash()
	p.wantState(path, 1500, "")
	want := cidOf(data).String()
	if h := p.patch(path, 1500, bytes.NewReader(data[1500:])).want(t, 204, "").Header(); h.Get(api.HeaderUploadCid) != want ||
		h.Get("Upload-Offset") != "3000" {
		t.Errorf("last response: %v", h)
	}
	p.crash()
	p.wantState(path, 3000, want)
	p.patch(path, 3000, nil).want(t, 204, "")
	if a := w.added[0]; len(w.added) != 1 || a.params.Name != "query" || a.params.CidVersion != 1 || a.names[0] != "b c" || a.by.In() != "acme" {
		t.Errorf("added %d times, first %+v as %q by %+v", len(w.added), a.params, a.names, a.by)
	}
	if files := p.files(); len(files) != 1 || !strings.HasSuffix(files[0], recordSuffix) {
		t.Errorf("files: %q", files)
	}
}

func TestFailedAddIsRetriedWithTheLastByte(t *testing.T) {
	w, data := newWorld(), noise(100)
	p := w.peer(t)
	path := p.create(100)
	w.beforePin = func(context.Context) error { return api.Errorf(api.CodeNoLeader, "no leader") }
	p.patch(path, 0, bytes.NewReader(data)).want(t, 503, api.CodeNoLeader)
	p.crash()
	p.wantState(path, 99, "")
	w.beforePin = nil
	p.patch(path, 99, bytes.NewReader(data[99:])).want(t, 204, "")
	p.wantState(path, 100, cidOf(data).String())
}

func TestUploadInOneRequest(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	for _, size := range []int{0, 1, 10} {
		h := p.do("POST", "/uploads", bytes.NewReader(noise(size)), "Upload-Length", strconv.Itoa(size), "Content-Type", chunkType).
			want(t, 201, "").Header()
		p.wantState(h.Get("Location"), size, cidOf(noise(size)).String())
	}
	p = w.peer(t)
	w.beforePin = func(context.Context) error { return api.Errorf(api.CodeNoLeader, "no leader") }
	p.tryCreate(0).want(t, 503, api.CodeNoLeader)
	if len(p.files()) > 0 {
		t.Errorf("a failed creation left %q", p.files())
	}
}

func TestAddOutlivesItsRequestButNotThePeer(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		w, data := newWorld(), noise(100)
		w.beforePin = func(ctx context.Context) error {
			select {
			case <-time.After(time.Hour):
				return nil
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		p := w.peer(t)
		stop := p.run()
		send := func(path string) {
			ctx, disconnect := context.WithCancel(t.Context())
			r := httptest.NewRequestWithContext(ctx, "PATCH", path, bytes.NewReader(data))
			r.Header = map[string][]string{"As": {"acme"}, "Tus-Resumable": {tusVersion}, "Upload-Offset": {"0"}, "Content-Type": {chunkType}}
			go p.ServeHTTP(httptest.NewRecorder(), r)
			synctest.Wait()
			disconnect()
		}
		first, second := p.create(100), p.create(100)
		send(first)
		p.wantState(first, 100, cidOf(data).String()) // waits for the add
		send(second)
		stop()
		p.wantState(second, 99, "")
		p.patch(second, 99, bytes.NewReader(data[99:])).want(t, 503, api.CodeUnavailable)
	})
}

// A client that reconnects does not wait for its old connection to time out.
func TestNewRequestInterruptsAStalledOne(t *testing.T) {
	p, data := newWorld().peer(t), noise(100)
	server := httptest.NewServer(p)
	defer server.Close()
	path := p.create(100)
	conn, err := net.Dial("tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "PATCH %s HTTP/1.1\r\nHost: x\r\nAs: acme\r\nTus-Resumable: 1.0.0\r\nUpload-Offset: 0\r\nContent-Type: %s\r\n"+
		"Expect: 100-continue\r\nContent-Length: 100\r\n\r\n%s", path, chunkType, data[:40])
	if _, err := conn.Read(make([]byte, 1)); err != nil { // 100 Continue: the handler is reading
		t.Fatal(err)
	}
	offset, _ := strconv.Atoi(p.do("HEAD", path, nil).want(t, 200, "").Header().Get("Upload-Offset"))
	p.patch(path, offset, bytes.NewReader(data[offset:])).want(t, 204, "")
	p.wantState(path, 100, cidOf(data).String())
}

func TestUploadBelongsToItsNamespace(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	path := p.create(10)
	unknown := p.patch("/uploads/unknown", 0, unsized(noise(10))).want(t, 404, api.CodeNotFound)
	for _, caller := range []string{"other", ""} {
		p.do("HEAD", path, nil, "As", caller).want(t, 404, api.CodeNotFound)
		p.do("DELETE", path, nil, "As", caller).want(t, 404, api.CodeNotFound)
		if got := p.patch(path, 0, unsized(noise(10)), "As", caller); got.String() != unknown.String() {
			t.Errorf("%q gets %s", caller, got)
		}
	}
	p.wantState(path, 0, "")
	byAdmin := p.do("POST", "/uploads?namespace=other", nil, "As", "", "Upload-Length", "1").want(t, 201, "").Header().Get("Location")
	p.patch(byAdmin, 0, unsized(noise(1)), "As", "").want(t, 204, "")
	if w.added[0].by.In() != "other" {
		t.Errorf("added by %+v", w.added[0].by)
	}
	w.namespaces["acme"] = api.Namespace{Name: "acme", Created: time.Now()} // removed and created again
	p.do("HEAD", path, nil).want(t, 404, api.CodeNotFound)
}

func TestLengthsReserveQuota(t *testing.T) {
	w := newWorld()
	w.namespaces["acme"] = api.Namespace{Quota: api.Quota{MaxBytes: 100}, Usage: api.NamespaceUsage{Bytes: 10}}
	p := w.peer(t)
	wantReserved := func(want uint64) {
		t.Helper()
		if got := p.service.Reserved(api.WithCaller(t.Context(), api.Caller{Namespace: "acme"})); got != want {
			t.Errorf("%d bytes are reserved, want %d", got, want)
		}
	}
	first, second := p.create(50), p.create(40)
	p.create(1000, "As", "other")
	p.crash()
	wantReserved(90)
	p.tryCreate(1).want(t, 403, api.CodeOverQuota)
	w.beforePin = func(ctx context.Context) error {
		if n := p.service.Reserved(ctx); n != 0 {
			t.Errorf("the add of an upload is denied %d reserved bytes", n)
		}
		return nil
	}
	p.patch(first, 0, unsized(noise(50))).want(t, 204, "")
	wantReserved(40)
	p.do("DELETE", first, nil).want(t, 204, "")
	p.do("DELETE", second, nil).want(t, 204, "")
	wantReserved(0)
	p.do("HEAD", second, nil).want(t, 404, api.CodeNotFound)
}

func TestLengthsReserveDiskSpace(t *testing.T) {
	p := newWorld().peer(t)
	p.free = reserve.Headroom(0) + 100
	path := p.create(60)
	p.tryCreate(41, "As", "other").want(t, 507, api.CodeNoSpace)
	p.tryCreate(1<<63-1).want(t, 507, api.CodeNoSpace)
	p.create(40, "As", "other")
	p.free = reserve.Headroom(0)
	p.patch(path, 0, unsized(noise(60))).want(t, 507, api.CodeNoSpace)
	p.wantState(path, 0, "")
}

func TestNumberOfUploadsIsLimited(t *testing.T) {
	p := newWorld().peer(t)
	for range maxUnfinishedPerNamespace {
		p.create(1)
	}
	p.tryCreate(1).want(t, 403, api.CodeOverQuota)
	p.create(1, "As", "other")
	for i := range maxUnfinished {
		p.service.store.insert(newEntry(strconv.Itoa(i), record{}))
	}
	p.tryCreate(1, "As", "other").want(t, 503, api.CodeUnavailable)
}

func TestUploadsExpire(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p := newWorld().peer(t)
		defer p.run()()
		idle, active, done := p.create(10), p.create(10), p.create(0)
		time.Sleep(lifetime - time.Second)
		p.wantState(idle, 0, "")
		p.patch(active, 0, unsized(noise(5))).want(t, 204, "")
		time.Sleep(2 * time.Second)
		p.do("HEAD", idle, nil).want(t, 404, api.CodeNotFound)
		p.do("HEAD", done, nil).want(t, 404, api.CodeNotFound)
		p.wantState(active, 5, "")
		time.Sleep(lifetime + sweepInterval)
		if len(p.files()) > 0 || len(p.service.store.reserved) > 0 {
			t.Errorf("files %q, reserved %v", p.files(), p.service.store.reserved)
		}
	})
}

func TestOldestResultsAreRemoved(t *testing.T) {
	p := newWorld().peer(t)
	unfinished, oldest := p.create(1), p.create(0)
	for i := range maxFinished {
		p.service.store.insert(newEntry(strconv.Itoa(i), record{Root: &api.AddedOutput{}, Expires: time.Now().Add(2 * lifetime)}))
	}
	p.service.store.sweep()
	p.do("HEAD", oldest, nil).want(t, 404, api.CodeNotFound)
	p.wantState(unfinished, 0, "")
}

func TestBadRequestsChangeNothing(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	path := p.create(10)
	p.tryCreate(-1).want(t, 400, api.CodeInvalid)
	p.tryCreate(1, "Tus-Resumable", "0.2.2").want(t, 412, api.CodeInvalid)
	p.tryCreate(1, "Upload-Concat", "partial").want(t, 501, api.CodeUnsupported)
	p.tryCreate(1, "Upload-Metadata", "chunker bm9uZQ==").want(t, 400, api.CodeInvalid)
	p.tryCreate(1, "Upload-Metadata", strings.Repeat("x", maxMetadataBytes+1)).want(t, 413, api.CodeTooLarge)
	p.do("POST", "/uploads", nil, "Upload-Defer-Length", "1").want(t, 501, api.CodeUnsupported)
	p.do("POST", "/uploads?no_pin=true&only_hash=true", nil, "Upload-Length", "1").want(t, 400, api.CodeInvalid)
	p.do("POST", "/uploads", nil, "X-HTTP-Method-Override", "DELETE").want(t, 405, api.CodeUnsupported)
	p.patch(path, 3, bytes.NewReader(noise(7))).want(t, 409, api.CodeConflict)
	p.patch(path, 0, bytes.NewReader(noise(11))).want(t, 413, api.CodeTooLarge)
	p.wantState(path, 0, "")
	p.patch(path, 0, unsized(noise(11))).want(t, 413, api.CodeTooLarge)
	if len(w.added) > 0 || len(p.files()) != 2 {
		t.Errorf("%d adds, files %q", len(w.added), p.files())
	}
	if h := p.do("OPTIONS", "/uploads", nil).want(t, 204, "").Header(); !strings.Contains(h.Get("Tus-Extension"), "termination") {
		t.Errorf("OPTIONS: %v", h)
	}
}

func TestCorruptUploadsAreDiscarded(t *testing.T) {
	p := newWorld().peer(t)
	good, garbled, short := p.create(10), p.create(10), p.create(10)
	p.patch(short, 0, unsized(noise(5))).want(t, 204, "")
	for _, name := range []string{garbled + recordSuffix, short + dataSuffix, "/uploads/orphan" + dataSuffix} {
		if err := atomicfile.Replace(p.fs, name, []byte("{")); err != nil {
			t.Fatal(err)
		}
	}
	p.crash()
	id := strings.TrimPrefix(good, basePath)
	if files := slices.Sorted(slices.Values(p.files())); !slices.Equal(files, []string{id + dataSuffix, id + recordSuffix}) {
		t.Errorf("files: %q", files)
	}
	p.do("HEAD", short, nil).want(t, 404, api.CodeNotFound)
}
