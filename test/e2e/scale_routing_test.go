//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

// BenchmarkRouting compares provider lookups with 'pin/ls?arg=' on the leader of three peers with
// LARGE_PINS pins (default a million), as the medians of rounds. Each measures 'pin/ls' before and after,
// because the trackers' load falls over time. It also reports the peers' mean growth in resident memory per pin,
// with and without the routing API.
func BenchmarkRouting(b *testing.B) {
	const rounds = 5
	pins := envNumber(b, "LARGE_PINS", 1_000_000)
	for _, routing := range []bool{false, true} {
		b.Run(fmt.Sprint("routing=", routing), func(b *testing.B) {
			settings := collaborating()
			settings["CLUSTER_IPFS_GATEWAY_ROUTING"], settings["CLUSTER_IPFS_GATEWAY_URLS"] = fmt.Sprint(routing), "https://gateway.example"
			c := newClusterOf(b, "", 3, settings)
			meanRSS := func() float64 { return float64(c.peers[0].rss()+c.peers[1].rss()+c.peers[2].rss()) / 3 }
			leader, empty := c.leader(), meanRSS()
			leader.fillWith(pins)
			var asked atomic.Uint64
			next := func() api.Cid { return rawCid(b, 1, asked.Add(1)*7919%pins) } // old and recent pins alike
			pinLs := func(client *http.Client) error {
				return lookUp(client, fmt.Sprintf("http://127.0.0.1:%d/api/v0/pin/ls?arg=%s", leader.ports.proxy, next()))
			}
			second, unit := pinLs, "pinls-again" // shows the noise, and gives both clusters the same time
			if routing {
				second, unit = func(client *http.Client) error { return findHolders(client, leader, next()) }, "routing"
			}
			for _, clients := range []int{1, 16} {
				var base, compared, ratios []float64
				for i := range rounds {
					before, rate, after := lookupRate(b, clients, pinLs), lookupRate(b, clients, second), lookupRate(b, clients, pinLs)
					base, compared = append(base, (before+after)/2), append(compared, rate)
					ratios = append(ratios, rate/base[i])
				}
				slices.Sort(base)
				slices.Sort(compared)
				slices.Sort(ratios)
				b.ReportMetric(ratios[rounds/2], fmt.Sprint("ratio-", clients))
				b.ReportMetric(base[rounds/2], fmt.Sprintf("pinls-%d/s", clients))
				b.ReportMetric(compared[rounds/2], fmt.Sprintf("%s-%d/s", unit, clients))
			}
			b.ReportMetric((meanRSS()-empty)/float64(pins), "rss-B/pin")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// findHolders looks a pin up as Kubo does. A CID that is not found would get all three nodes.
func findHolders(client *http.Client, p *testPeer, pinned api.Cid) error {
	request, err := http.NewRequest(http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/routing/v1/providers/%s", p.ports.gateway, pinned), nil)
	if err != nil {
		return err
	}
	request.Header.Set("Accept", "application/x-ndjson,application/json")
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if nodes := bytes.Count(body, []byte("transport-bitswap")); err == nil && (nodes < 1 || nodes > 2) {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return err
}
