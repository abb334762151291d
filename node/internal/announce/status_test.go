package announce

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"

	"github.com/holdfast-ipfs/holdfast/node/contract"
)

func TestFromStats(t *testing.T) {
	now := stats.Stats{
		Connectivity: stats.Connectivity{Status: "online"},
		Queues:       stats.Queues{PendingKeyProvides: 7, PendingRegionReprovides: 5},
		Schedule:     stats.Schedule{Keys: 1000, Regions: 20},
		Timing:       stats.Timing{ReprovidesInterval: 20 * time.Hour},
		Operations:   stats.Operations{Past: stats.PastOperations{KeysProvided: 30, KeysFailed: 2}},
	}
	want := contract.Announcing{Online: true, Scheduled: 1000, Waiting: 7, Late: 5 * time.Hour, Announced: 30, Failed: 2}
	if got := fromStats(now); *got != want {
		t.Errorf("got %+v, want %+v", *got, want)
	}
	// Regions may be split while some are queued, and Kubo reports -1 for unknown values.
	now.Queues.PendingRegionReprovides, now.Schedule.Keys, now.Connectivity.Status = 50, -1, "offline"
	if got := fromStats(now); got.Late != 20*time.Hour || got.Scheduled != 0 || got.Online {
		t.Errorf("got %+v", *got)
	}
	if got := fromStats(stats.Stats{}); *got != (contract.Announcing{}) {
		t.Errorf("a new node: %+v", *got)
	}
}

func TestStatusWithoutProvider(t *testing.T) {
	if got := Status(t.Context(), nil); got != nil {
		t.Errorf("got %+v", *got)
	}
}
