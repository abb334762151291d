package ipfsproxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

// newKuboProxy returns a proxy in front of a real Kubo node.
func newKuboProxy(t *testing.T) (*httptest.Server, *fakeCluster) {
	behind, cluster := newKubo(t), newFakeCluster()
	server := httptest.NewServer(New(Deps{Service: cluster, Replacements: cluster, Adder: kuboAdder{behind.api}, Node: behind.handler}, Config{}))
	t.Cleanup(server.Close)
	return server, cluster
}

// Kubo reports these errors in a trailer, after status 200. Clients get them as an error status.
func TestEarlyErrorsHaveAStatus(t *testing.T) {
	server, _ := newKuboProxy(t)
	send(t, server, http.MethodPost, "/api/v0/files/mkdir?arg=/dir", nil, nil)
	for target, want := range map[string]string{
		"files/rm?arg=/nothing":                    "/nothing: file does not exist\ncan't remove some files",
		"files/rm?arg=/nothing&encoding=text":      "/nothing: file does not exist\ncan't remove some files",
		"files/rm?arg=/dir&arg=/nothing":           "/dir: path is a directory, use -r to remove directories\n/nothing: file does not exist",
		"dag/get?arg=bafkqaaa&output-codec=dag-pb": "func called on wrong kind",
		"dag/export?offline=true&arg=" + emptyFile: "not found",
	} {
		got := send(t, server, http.MethodPost, "/api/v0/"+target, nil, nil)
		var body errorBody
		if err := json.Unmarshal([]byte(got.body), &body); err != nil || got.status != http.StatusInternalServerError || !strings.Contains(body.Message, want) {
			t.Errorf("%s: %v, got\n%s\nwant %q", target, err, got, want)
		}
	}
}

// A failed progress report ends as in Kubo. A data stream that fails midway is aborted.
func TestLateErrors(t *testing.T) {
	for command, cut := range map[string]bool{"ping": false, "repo/verify": false, "routing/findpeer": false, "cat": true, "dag/export": true} {
		s := newSetup(t)
		s.node.answer = func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Trailer", streamErrorTrailer)
			_, _ = io.WriteString(w, strings.Repeat("x", 1<<20))
			w.Header().Set(streamErrorTrailer, "it failed")
		}
		got := s.post(t, "/api/v0/"+command)
		if got.status != http.StatusOK || strings.HasSuffix(got.body, truncatedMark) != cut || !cut && got.trailer.Get(streamErrorTrailer) != "it failed" {
			t.Errorf("%s: status %d, %d bytes, trailer %v", command, got.status, len(got.body), got.trailer)
		}
	}
}

// endlessBody is a multipart body with one infinite file. It counts the bytes read.
type endlessBody struct{ read int64 }

func (e *endlessBody) Read(p []byte) (int, error) {
	if e.read > 256<<20 {
		return 0, errors.New("read far past every limit")
	}
	text := strings.Repeat("a", 199) + "\n"
	if e.read == 0 {
		text = "--b\r\nContent-Disposition: form-data; name=file; filename=f\r\n\r\n"
	}
	n := copy(p, text)
	e.read += int64(n)
	return n, nil
}

func TestBodyLimits(t *testing.T) {
	behind, cluster := newKubo(t), newFakeCluster()
	proxy := New(Deps{Service: cluster, Node: behind.handler}, Config{})
	post := func(command string, length int64) (*httptest.ResponseRecorder, int64) {
		body := &endlessBody{}
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, kuborpc.Root+"/"+command, body)
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		r.ContentLength = length
		w := httptest.NewRecorder()
		proxy.ServeHTTP(unflushable{w}, r)
		return w, body.read
	}
	for command, limit := range map[string]int64{"multibase/encode": 16, "key/sign": 16, "cat": 16, "pin/add": 64} {
		w, read := post(command, -1)
		if want := fmt.Sprintf("limit of %d MiB", limit); w.Code < 400 || !strings.Contains(w.Body.String(), want) || read > limit<<20+1 {
			t.Errorf("%s: %d %.200s after %d bytes, want %q", command, w.Code, w.Body, read, want)
		}
	}
	uploads := map[string]bool{"add": true, "block/put": true, "dag/import": true, "dag/put": true, "files/write": true}
	for _, command := range kuborpc.Names() {
		if uploads[command] {
			continue
		}
		w, read := post(command, 65<<20)
		if read > 0 || w.Code != http.StatusRequestEntityTooLarge && w.Code != http.StatusForbidden && w.Code != http.StatusNotFound {
			t.Errorf("%s with a declared length over the limit: %d after %d bytes", command, w.Code, read)
		}
	}
}

// unflushable stops the proxy from draining the body after responding, so a test can count the
// bytes that the command read.
type unflushable struct{ http.ResponseWriter }

func TestLongListOfArguments(t *testing.T) {
	s := newSetup(t)
	const lines = 30_000 // 1.4 MB
	got := send(t, s.server, http.MethodPost, "/api/v0/pin/add", nil, oneFile(strings.Repeat(emptyFile+"\n", lines)))
	if n := strings.Count(got.body, emptyFile); got.status != http.StatusOK || n != lines {
		t.Errorf("status %d, %d pins: %.200s", got.status, n, got.body)
	}
	for body, want := range map[string]string{strings.Repeat("a\n", 1_000_001): "over 1000000 arguments", strings.Repeat("a", 70_000): "one argument per line"} {
		if got := send(t, s.server, http.MethodPost, "/api/v0/pin/rm", nil, oneFile(body)); got.status != http.StatusBadRequest || !strings.Contains(got.body, want) {
			t.Errorf("status %d, %.200s; want %q", got.status, got.body, want)
		}
	}
}

// stalledCluster blocks reads until the request's deadline and then returns an unrelated error.
type stalledCluster struct{ *fakeCluster }

func (stalledCluster) ReadAt(ctx context.Context, _ api.ReadPoint) (uint64, error) {
	<-ctx.Done()
	return 0, api.Errorf(api.CodeUnavailable, "the peer cannot be reached")
}

func TestTimeoutIsNamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := newFakeCluster()
		proxy := New(Deps{Service: stalledCluster{cluster}, Node: &fakeNode{}}, Config{})
		for _, target := range []string{"pin/rm?timeout=0s", "pin/add?timeout=0s", "pin/ls?timeout=0s", "repo/stat?timeout=0s",
			"pin/add?timeout=1s", "pin/ls?timeout=1s", "pin/verify?timeout=1s"} {
			w := httptest.NewRecorder()
			proxy.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/api/v0/"+target+"&arg="+emptyFile, nil))
			if w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), "context deadline exceeded (timed out after ") {
				t.Errorf("%s: %d %s", target, w.Code, w.Body)
			}
		}
	})
}

func TestRepoStatForms(t *testing.T) {
	server, cluster := newKuboProxy(t)
	cluster.stat = api.RepoStat{RepoSize: 2000, StorageMax: 3_000_000, NumObjects: 4}
	for query, want := range map[string]string{
		"":                          `"Version":"fs-repo@`,
		"?encoding=xml":             "<Stat><RepoSize>2000</RepoSize><StorageMax>3000000</StorageMax><NumObjects>4</NumObjects><RepoPath></RepoPath><Version>fs-repo@",
		"?encoding=text&human=true": "NumObjects: 4\nRepoSize:   2.0 kB\nStorageMax: 3.0 MB\nRepoPath:   \nVersion:    fs-repo@",
	} {
		if got := send(t, server, http.MethodPost, "/api/v0/repo/stat"+query, nil, nil); !strings.Contains(got.body, want) {
			t.Errorf("repo/stat%s: %q, want %q", query, got.body, want)
		}
	}
}

// Kubo cannot encode its list of pins as XML, so there is no response to compare with.
func TestPinListAsXML(t *testing.T) {
	s := newSetup(t)
	s.post(t, "/api/v0/pin/add?name=a%3Cb&arg="+emptyFile)
	want := "<PinLsOutputWrapper><Cid>" + emptyFile + "</Cid><Name>a&lt;b</Name><Type>recursive</Type></PinLsOutputWrapper>"
	for _, query := range []string{"", "&stream=true"} {
		if got := s.post(t, "/api/v0/pin/ls?encoding=xml&names=true"+query); got.body != want {
			t.Errorf("%q: %s", query, got)
		}
	}
}
