//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"
)

// All routes share one cache. Its blocks are not local, and a takedown or GC ends their use.
func TestReadCache(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2, nil)
	reader, content := c.peers[0], []byte("popular content")
	root := addOn(bytes.NewReader(content), reader, c.peers[1])
	for _, route := range readRoutes {
		body := reader.openRead(t.Context(), route, root)
		if got, err := io.ReadAll(body); body.Close() != nil || err != nil || !bytes.Equal(got, content) {
			t.Errorf("%s: %q, %v", route, got, err)
		}
	}
	metrics, err := reader.metrics(t.Context())
	if hits, misses := metrics[`holdfast_read_cache_hits_total{kind="block"}`], metrics[`holdfast_read_cache_misses_total{kind="block"}`]; hits < 2 || misses != 1 {
		t.Errorf("%v hits and %v misses: %v", hits, misses, err)
	}
	if reader.hasBlock(t.Context(), root.String()) {
		t.Error("a cached block counts as local")
	}
	wantStatus := func(want int) {
		t.Helper()
		for _, prefix := range []string{fmt.Sprint(reader.ports.gateway), fmt.Sprint(reader.ports.rest, "/content/file")} {
			response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%s/ipfs/%s", prefix, root))
			if err != nil {
				t.Fatal(err)
			}
			if response.Body.Close(); response.StatusCode != want {
				t.Errorf("%s: %s, want %d", response.Request.URL, response.Status, want)
			}
		}
	}

	reader.mustCtl(time.Minute, "deny", "add", "--reason", "test", root.String())
	wantStatus(http.StatusGone)
	if got, _ := reader.cat(t.Context(), root.String()); bytes.Contains(got, content) {
		t.Error("the proxy serves denied content")
	}
	reader.mustCtl(time.Minute, "deny", "rm", root.String())
	wantStatus(http.StatusOK)

	reader.mustCtl(time.Minute, "pin", "rm", "--wait", root.String())
	eventually(t, startTime, "GC on the holder", func(ctx context.Context) error {
		if _, stderr, err := reader.ctl(time.Minute, "ipfs", "gc"); err != nil || c.peers[1].hasBlock(ctx, root.String()) {
			return fmt.Errorf("the block stays: %v %s", err, stderr)
		}
		return nil
	})
	wantStatus(http.StatusNotFound)
}
