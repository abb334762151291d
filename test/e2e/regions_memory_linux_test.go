//go:build e2e

package e2e

import (
	"bytes"
	"io"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// composeMemory is the limit that a peer chooses in Compose's 2 GiB.
const composeMemory = "GOMEMLIMIT=1843MiB"

// The sizes of stream windows follow the memory limit, and only a long transfer over a fast, distant link reaches
// the largest.
func TestLargeFileAtADistanceWithAMemoryLimit(t *testing.T) {
	t.Parallel()
	const size = 32 << 20
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Bare: true,
		Sites: fixture.InZones(1, "a", "b"), Link: fixture.Link{Delay: 125 * time.Millisecond},
		Env: []string{"CLUSTER_RAFT_HEARTBEAT_TIMEOUT=1s", composeMemory}})
	here, there := d.Peers[0], d.Peers[1]
	root, err := addThrough(t.Context(), here.REST, numberedNoise(1, size), onHolders(there))
	if err != nil {
		t.Fatal(err)
	}
	response, err := here.HTTP.Get("http://127.0.0.1:8080/ipfs/" + root.String())
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	want, _ := io.ReadAll(numberedNoise(1, size))
	if err != nil || response.StatusCode != http.StatusOK || !bytes.Equal(got, want) {
		t.Errorf("%s, %d of %d bytes, %v", response.Status, len(got), size, err)
	}
}
