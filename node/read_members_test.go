package node

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A node without a swarm connection serves a member's content as the member does, and stores it
// only for refs. Denylists apply.
func TestReadFromMembers(t *testing.T) {
	holder, large := start(t, testConfig(t)), random(t, 5<<20)
	root, file := site(t, holder, large), add(t, holder, large, "raw-leaves=true&chunker=size-65536").String()
	denied := random(t, 5<<20)
	hidden := denied[70*65536:][:65536] // far enough to be read ahead
	config := testConfig(t)
	config.Elsewhere, config.Denied = readingFrom(holder), denying(t, "/ipfs/"+rawBlock(t, hidden).Cid().String())
	n := start(t, config)
	_, before := rpc(t, n, "refs/local")

	path := "/ipfs/" + root + "/sub/large.bin"
	for _, command := range []string{"cat?arg=" + path, "cat?offset=3000000&length=100000&arg=" + path, "ls?arg=" + root, "resolve?arg=" + path,
		"block/get?arg=" + file, "dag/get?arg=" + root, "dag/export?arg=" + root} {
		_, want := rpc(t, holder, command)
		if code, got := rpc(t, n, command); code != http.StatusOK || got != want {
			t.Errorf("%s: status %d, %d of %d bytes", command, code, len(got), len(want))
		}
	}
	if code, got := rpc(t, n, "get?arg="+root); code != http.StatusOK || !strings.Contains(got, string(large)) {
		t.Errorf("get: status %d, %d bytes", code, len(got))
	}
	w := httptest.NewRecorder()
	if n.Gateway(nil).ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil)); w.Body.String() != string(large) {
		t.Errorf("gateway: status %d, %d bytes", w.Code, w.Body.Len())
	}
	if code, _ := rpc(t, n, "cat?offline=true&arg="+file); code == http.StatusOK {
		t.Error("an offline read asked the members")
	}
	server := httptest.NewServer(n.RPC())
	defer server.Close()
	for _, command := range []string{"cat", "dag/export"} {
		id := add(t, holder, denied, "raw-leaves=true&chunker=size-65536").String()
		if got, problem := post(t, server.URL+"/api/v0/"+command+"?arg="+id, "", nil); !strings.Contains(problem, "denylist") || strings.Contains(string(got), string(hidden[:64])) {
			t.Errorf("%s with a denied leaf: %d bytes, %q", command, len(got), problem)
		}
	}
	if _, after := rpc(t, n, "refs/local"); len(after) != len(before) {
		t.Errorf("the reads stored blocks:\n%s", after)
	}

	rpc(t, n, "refs?recursive=true&arg="+root)
	if _, got := rpc(t, n, "cat?offline=true&arg="+file); got != string(large) {
		t.Errorf("after refs, %d bytes are local", len(got))
	}
}
