//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/version/release"
)

// A follower of the pinset serves a distribution site after its origin is gone. It also follows the site's
// name, so that the name keeps resolving.
func TestMirroredDistributionSite(t *testing.T) {
	t.Parallel()
	origin := newCluster(t, 1, collaborating())
	source, key := origin.peers[0], filepath.Join(origin.base, "release")
	source.mustCtl(time.Minute, "dist", "keygen", "--no-password", key)
	name := strings.TrimSpace(source.mustCtl(time.Minute, "pinset", "publish", "--yes", "-Q"))
	follower := followPinset(t, origin, name, "10MB")
	var site struct{ Root, Name string }
	for i, version := range []string{"v1.0.0", "v1.1.0"} {
		dir := t.TempDir()
		archive := release.Archive{Version: version, Platform: release.Platform{OS: "linux", Arch: "amd64"}, Time: time.Unix(1, 0),
			Files: []release.File{{Name: "release.pub", Source: key + ".pub"}}}
		if _, err := archive.Write(dir); err != nil {
			t.Fatal(err)
		}
		out := source.mustCtl(2*time.Minute, "--enc", "json", "dist", "publish", "--secret-key", key+".key", dir)
		if err := json.Unmarshal([]byte(out), &site); err != nil {
			t.Fatal(err)
		}
		awaitMirror(t, follower, name, uint64(i+1)) // the previous root stays pinned for a while
	}
	follower.mustCtl(2*time.Minute, "follow", "add", site.Name, "--wait")

	source.kill()
	if err := os.RemoveAll(source.dir); err != nil {
		t.Fatal(err)
	}
	follower.mustCtl(time.Minute, "ipfs", "gc")
	for _, path := range []string{"/ipfs/" + site.Root, site.Name} {
		eventually(t, time.Minute, "the gateway serves "+path, func(context.Context) error {
			response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d%s/holdfast/versions", follower.ports.gateway, path))
			if err != nil {
				return err
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			if string(body) != "v1.0.0\nv1.1.0\n" {
				return fmt.Errorf("%s: %q, %v", response.Status, body, err)
			}
			return nil
		})
	}
	follower.mustCtl(time.Minute, "dist", "verify", "--public-key", key+".pub", "/ipfs/"+site.Root)
}
