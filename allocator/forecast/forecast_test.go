package forecast_test

import (
	"flag"
	"fmt"
	"testing"

	"github.com/holdfast-ipfs/holdfast/allocator/forecast"
)

var (
	large = flag.Bool("large", false, "play a million pins, and ten for a thousand peers")
	seed  = flag.Uint64("seed", 1, "other pins for each")
)

const terabyte = 1 << 40

// uneven returns peers of 1 to 16 TB in some zones.
func uneven(peers, zones int) []forecast.Peer {
	var out []forecast.Peer
	for i := range peers {
		out = append(out, forecast.Peer{Name: fmt.Sprint("peer-", i), Capacity: uint64(1+i*7%16) * terabyte,
			Tags: map[string]string{"zone": fmt.Sprint("zone-", i%zones)}})
	}
	return out
}

// Checks the figures in docs/reference/benchmarks.md.
func TestEvenFillAndMinimalMovement(t *testing.T) {
	for _, test := range []struct {
		peers, zones, pins, large int
		uneven                    bool // too few pins for an even fill: the largest equal a small peer's share
	}{
		{peers: 10, zones: 10, pins: 100_000, large: 100_000},
		{peers: 100, zones: 10, pins: 20_000, large: 1_000_000, uneven: true},
		{peers: 1000, zones: 20, pins: 10_000, large: 10_000_000, uneven: true},
	} {
		t.Run(fmt.Sprint(test.peers), func(t *testing.T) {
			if *large {
				test.pins, test.uneven = test.large, false
			}
			cfg := forecast.Config{Peers: uneven(test.peers, test.zones), Replicas: 3, SpreadBy: []string{"zone"}}
			cfg.Pins = forecast.MadeUp(test.pins, cfg.SizeToFill(0.6, test.pins), *seed)
			cluster, err := forecast.Play(cfg)
			if err != nil {
				t.Fatal(err)
			}
			got := cluster.Result()
			t.Logf("fill %.4f, from %.4f to %.4f: %.1f %% apart", got.Mean, got.Lowest, got.Highest, 100*got.Apart)
			if got.Apart > 0.05 && !test.uneven || got.Together["zone"] > 0 || got.Domains["zone"] != test.zones {
				t.Errorf("%.3f apart; %d pins twice in one of %d zones", got.Apart, got.Together["zone"], got.Domains["zone"])
			}
			lost, err := cluster.Lose(9) // one of the largest
			if err != nil {
				t.Fatal(err)
			}
			added, err := cluster.Add(forecast.Peer{Name: "new", Capacity: 16 * terabyte, Tags: map[string]string{"zone": "zone-0"}})
			if err != nil {
				t.Fatal(err)
			}
			for _, move := range []forecast.Move{lost, added} {
				t.Logf("%+v", move)
				if move.Ideal == 0 || move.Ratio > 1.1 {
					t.Errorf("%+v moves more than it has to", move)
				}
			}
		})
	}
}
