//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// A call to another zone is open for a round trip, so many clients of one follower need many streams at once.
// They send each request once: a client that retries would hide a refused stream.
func TestManyClientsAtADistance(t *testing.T) {
	t.Parallel()
	link := regionLink
	link.Delay = 125 * time.Millisecond // the calls then overlap on a busy machine too
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Bare: true,
		Sites: fixture.InZones(1, "a", "b", "c"), Link: link, Env: regionSettings})
	follower := peersExcept(d, d.Leader())[0]
	holders := onHolders(peersExcept(d, follower)...)
	var roots [240]api.Cid
	atOnce := func(work string, do func(i int) error) {
		var clients errgroup.Group
		for i := range roots {
			clients.Go(func() error { return do(i) })
		}
		if err := clients.Wait(); err != nil {
			t.Errorf("%s: %v", work, err)
		}
	}
	atOnce("adds", func(i int) (err error) {
		roots[i], err = addThrough(t.Context(), follower.REST, numberedNoise(i, smallFileSize), holders)
		return err
	})
	for _, route := range []struct{ method, path string }{
		{http.MethodGet, "/pins/%s"},
		{http.MethodGet, "/content/file/ipfs/%s"},
		{http.MethodPost, "/pins/%s?name=renamed"},
		{http.MethodDelete, "/pins/%s"},
	} {
		atOnce(route.method+" "+route.path, func(i int) error {
			request, err := http.NewRequestWithContext(t.Context(), route.method, "http://127.0.0.1:9094"+fmt.Sprintf(route.path, roots[i]), nil)
			if err != nil {
				return err
			}
			request.SetBasicAuth(fixture.AdminUser, fixture.AdminPassword)
			response, err := follower.HTTP.Do(request)
			if err != nil {
				return err
			}
			defer response.Body.Close()
			body, err := io.ReadAll(response.Body)
			if err == nil && (response.StatusCode != http.StatusOK || bytes.Contains(body, []byte(api.StatusClusterError.String()))) {
				err = fmt.Errorf("%s: %s", response.Status, body)
			}
			return err
		})
	}
}
