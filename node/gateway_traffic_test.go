package node

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/apps/naming"
	sites "github.com/holdfast-ipfs/holdfast/internal/content/site"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records/recordtest"
	metering "github.com/holdfast-ipfs/holdfast/internal/traffic"
)

// BenchmarkGatewayMetering serves a file of 4 KiB with and without counting its traffic. The two take turns,
// and the figure is the median ratio of their rates.
func BenchmarkGatewayMetering(b *testing.B) {
	holder := start(b, testConfig(b))
	root := "/ipfs/" + site(b, holder, make([]byte, 4<<10))
	key, _ := api.ParseIPNSName(holder.ID().String())
	plain := sites.Handler(func(_ context.Context, name string) (sites.Version, bool) {
		return sites.Version{Path: api.Path(root)}, name == key
	}, holder.Gateway(nil))
	pinset := recordtest.NewLog(b).Pinset
	owners := naming.NewOwners(naming.NewDirectory(pinset)) // a cached miss costs as much as a hit
	metered := metering.NewCounter(pinset, func(name string) string { return cmp.Or(owners.Of(name), "acme") }).Gateway(plain)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler := plain
		if r.URL.RawQuery == "on" {
			handler = metered
		}
		handler.ServeHTTP(w, r.WithContext(api.WithCaller(r.Context(), auth.Unauthenticated(r))))
	}))
	defer server.Close()
	for name, path := range map[string]string{"cid": root, "site": key} {
		b.Run(name, func(b *testing.B) {
			var ratios []float64
			for turn := []string{"on", "no"}; b.Loop(); slices.Reverse(turn) {
				took := map[string]float64{}
				for _, mode := range turn {
					took[mode] = timeRequests(b, server, path+"/sub/large.bin?"+mode).Seconds()
				}
				ratios = append(ratios, took["no"]/took["on"])
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "metered/plain")
		})
	}
}

func timeRequests(b *testing.B, server *httptest.Server, path string) time.Duration {
	began := time.Now()
	for range 10 {
		response, err := server.Client().Get(server.URL + path)
		if err != nil {
			b.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, response.Body); cmp.Or(err, response.Body.Close()) != nil || response.StatusCode != http.StatusOK {
			b.Fatal(response.Status, err)
		}
	}
	return time.Since(began)
}
