//go:build e2e

package e2e

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// No route returns a denied file, alone or within its parent, and a faulty rule raises an alert.
func TestDeniedOnEveryRoute(t *testing.T) {
	t.Parallel()
	peers := newCluster(t, 2, nil).peers
	p := peers[0]
	write := func(name, content string) string {
		path := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	add := func(args ...string) string {
		return strings.TrimSpace(p.mustCtl(time.Minute, append([]string{"add", "-Q"}, args...)...))
	}
	film := write("My Film.mp4", "SECRET by CID")
	file, byCID := add(film), add("-w", film)
	byPath, allowed := add("-w", write("My Film.mp4", "SECRET by path")), add("-w", write("My Film.mp4", "SECRET no more"))
	byHash := add("-w", "--cid-version=1", write("My Film.mp4", "SECRET by hash"))
	elsewhere := strings.TrimSpace(peers[1].mustCtl(time.Minute, "add", "-Q", "-w", "--cid-version=1", "--local", "--rmin=1", "--rmax=1",
		write("My Film.mp4", "SECRET on another peer")))
	hashed := fmt.Sprintf("//%x\n//%x\n", sha256.Sum256([]byte(byHash+"/My Film.mp4")), sha256.Sum256([]byte(elsewhere+"/My Film.mp4")))
	p.kill()
	p.env["CLUSTER_IPFS_GATEWAY_DENYLISTS"] = write("typed.deny", "/ipfs/"+file+"\n/ipfs/"+byPath+"/My Film.mp4\n"+hashed)
	p.startReady()
	if alerts, err := p.rest.Alerts(t.Context()); !strings.Contains(fmt.Sprint(alerts), "typed.deny:2") {
		t.Errorf("no alert names the line: %v, %v", alerts, err)
	}
	read := func(response *http.Response, err error) string {
		if err != nil {
			return err.Error() // an archive is aborted at a denied block
		}
		defer response.Body.Close()
		body, _ := io.ReadAll(response.Body)
		return string(body)
	}
	get := func(port int, path string) string {
		return read(http.Get(fmt.Sprintf("http://127.0.0.1:%d%s", port, path)))
	}
	for root, kind := range map[string]string{byCID: "denied by CID", byPath: "denied by path", byHash: "denied by hashed path",
		elsewhere: "denied by hashed path, on another peer", allowed: "allowed"} {
		answers := map[string]string{"proof": get(p.ports.rest, "/pins/"+root+"/proof")}
		for _, rest := range []string{"/My%20Film.mp4", "?format=tar", "?format=car"} {
			answers["gateway "+rest] = get(p.ports.gateway, "/ipfs/"+root+rest)
		}
		for _, route := range []string{"/content/file/ipfs/ROOT/My%20Film.mp4", "/content/tar/ipfs/ROOT", "/content/car/ipfs/ROOT"} {
			answers[route] = get(p.ports.rest, strings.Replace(route, "ROOT", root, 1))
		}
		for command, arg := range map[string]string{"get": root, "dag/export": root, "cat": root + "/My Film.mp4"} {
			answers[command] = read(p.kubo(t.Context(), command, "arg", arg))
		}
		for route, answer := range answers {
			if served := strings.Contains(answer, "SECRET") || strings.Contains(answer, `"data":`); served != (root == allowed) {
				t.Errorf("%s, %s: %.100q", route, kind, answer)
			}
		}
	}
}
