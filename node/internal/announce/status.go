package announce

import (
	"context"
	"time"

	"github.com/libp2p/go-libp2p-kad-dht/provider"
	"github.com/libp2p/go-libp2p-kad-dht/provider/buffered"
	"github.com/libp2p/go-libp2p-kad-dht/provider/dual"
	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"

	"github.com/holdfast-ipfs/holdfast/node/contract"
)

// Status returns the progress of Kubo's provider. It returns nil if the node does not announce, if
// Provide.DHT.SweepEnabled is off, or if ctx ends first.
func Status(ctx context.Context, announcer any) *contract.Announcing {
	sweeping := unwrapSweeping(announcer)
	if sweeping == nil {
		return nil
	}
	now, err := sweeping.Stats(ctx)
	if err != nil || now.Closed {
		return nil
	}
	return fromStats(now)
}

// unwrapSweeping returns the sweeping provider for the public DHT, or nil.
func unwrapSweeping(announcer any) *provider.SweepingProvider {
	switch p := announcer.(type) {
	case *provider.SweepingProvider:
		return p
	case *dual.SweepingProvider:
		return p.WAN
	case *buffered.SweepingProvider:
		return unwrapSweeping(p.Provider)
	}
	return nil
}

func fromStats(now stats.Stats) *contract.Announcing {
	return &contract.Announcing{
		Online:    now.Connectivity.Status == "online",
		Scheduled: uint64(max(now.Schedule.Keys, 0)),
		Waiting:   uint64(max(now.Queues.PendingKeyProvides, 0)),
		Late:      backlogAge(now),
		Announced: uint64(max(now.Operations.Past.KeysProvided, 0)),
		Failed:    uint64(max(now.Operations.Past.KeysFailed, 0)),
	}
}

// backlogAge estimates how overdue the oldest reprovide is. The keyspace is divided into regions
// scheduled evenly over the reprovide interval, so the share of waiting regions is the share of the
// interval that has passed.
func backlogAge(now stats.Stats) time.Duration {
	return time.Duration(overdueShare(now) * float64(now.Timing.ReprovidesInterval))
}

// overdueShare returns the share of the keyspace that waits for its reprovide, from 0 to 1.
func overdueShare(now stats.Stats) float64 {
	if now.Schedule.Regions == 0 {
		return 0
	}
	return min(1, float64(now.Queues.PendingRegionReprovides)/float64(now.Schedule.Regions))
}
