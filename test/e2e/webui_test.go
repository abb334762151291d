//go:build e2e

package e2e

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// TestWebUI sends the requests of Kubo's web UI from the proxy's own origin.
func TestWebUI(t *testing.T) {
	t.Parallel()
	peer := newCluster(t, 1, nil).peers[0]
	own := fmt.Sprintf("http://127.0.0.1:%d", peer.ports.proxy)
	response, err := http.Get(own + "/webui")
	if err != nil {
		t.Fatal(err)
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("the web UI, which no peer has: %s", response.Status)
	}
	send := func(target, upload string) string {
		t.Helper()
		answer, err := roundTrip(t.Context(), own, proxied{method: "POST", target: target, upload: upload, header: "Origin: " + own})
		if err != nil {
			t.Fatalf("%s: %v", target, err)
		}
		return answer
	}
	added := send("add?pin=false&cid-version=1&progress=true&wrap-with-directory=false&stream-channels=true", "imported")
	_, rest, _ := strings.Cut(added, `"Hash":"`)
	file, _, _ := strings.Cut(rest, `"`)
	for _, test := range []struct{ target, want string }{
		{"id", `"ID"`}, {"version", `"Version"`}, {"config/show", `"Addresses"`}, {"bootstrap/list", `"Peers"`},
		{"files/stat?arg=/", `"CumulativeSize"`}, {"files/mkdir?arg=/new&parents=true", "200 OK"},
		{"files/cp?arg=/ipfs/" + file + "&arg=/new/file", "200 OK"}, {"files/ls?arg=/new&long=true", file},
		{"files/mv?arg=/new/file&arg=/moved", "200 OK"}, {"files/read?arg=/moved", "imported"}, {"files/rm?arg=/moved&recursive=true", "200 OK"},
		{"repo/stat", `"RepoSize"`}, {"stats/repo", `"RepoSize"`}, {"stats/bw?poll=false", `"RateIn"`}, {"swarm/peers?verbose=true", `"Peers"`},
		{"pin/ls?type=recursive&stream=true", "200 OK"}, {"pin/add?arg=" + file, file}, {"pin/ls?arg=" + file, "recursive"}, {"pin/rm?arg=" + file, file},
		{"pin/remote/service/ls?stat=true", `"RemoteServices"`}, {"pin/remote/ls?service=none", "service not known"},
		{"dag/get?arg=" + file, "bytes"}, {"dag/stat?arg=" + file + "&progress=false", `"Size"`}, {"block/get?arg=" + file, "imported"}, {"ls?arg=" + file, `"Objects"`},
		{"key/list", `"self"`}, {"key/gen?arg=page", "page"}, {"name/resolve?arg=" + file + "&timeout=1s", "Message"}, {"routing/findprovs?arg=" + file + "&timeout=1s", "HTTP/1.1"},
		{"provide/stat?all=true", "HTTP/1.1"}, {"log/ls", "200 OK"}, {"log/level?arg=all", "HTTP/1.1"}, {"log/tail", "log.level"},
		{"config?arg=Gateway.NoFetch&arg=true&bool=true", "service.json"}, {"config/replace", "config show"}, {"diag/sys", `"total_space"`},
		{"pin/verify", "200 OK"}, {"repo/verify", "200 OK"},
	} {
		if got := send(test.target, ""); !strings.Contains(got, test.want) {
			t.Errorf("%s:\n%.1000s\nwant %s", test.target, got, test.want)
		}
	}
}
