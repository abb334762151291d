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

// Of asks the part of Kubo that announces. It is nil for a node that does not, for one whose
// repository says that all is to be announced at once (Provide.DHT.SweepEnabled), which
// counts nothing of this, and when no answer comes before ctx ends.
func Of(ctx context.Context, announcer any) *contract.Announcing {
	sweeping := sweepingOf(announcer)
	if sweeping == nil {
		return nil
	}
	now, err := sweeping.Stats(ctx)
	if err != nil || now.Closed {
		return nil
	}
	return picture(now)
}

// sweepingOf is the provider within some others; that of the public network.
func sweepingOf(announcer any) *provider.SweepingProvider {
	switch p := announcer.(type) {
	case *provider.SweepingProvider:
		return p
	case *dual.SweepingProvider:
		return p.WAN
	case *buffered.SweepingProvider:
		return sweepingOf(p.Provider)
	}
	return nil
}

func picture(now stats.Stats) *contract.Announcing {
	return &contract.Announcing{
		Online:    now.Connectivity.Status == "online",
		Scheduled: uint64(max(now.Schedule.Keys, 0)),
		Waiting:   uint64(max(now.Queues.PendingKeyProvides, 0)),
		Late:      late(now),
		Announced: uint64(max(now.Operations.Past.KeysProvided, 0)),
		Failed:    uint64(max(now.Operations.Past.KeysFailed, 0)),
	}
}

// late is how long ago the oldest of what is due was due. What is announced is cut into
// regions, whose turns are spread evenly over the time between two announcements: where
// so many of them wait, that part of the time has passed since the turn of the first.
func late(now stats.Stats) time.Duration {
	if now.Schedule.Regions == 0 {
		return 0
	}
	part := float64(now.Queues.PendingRegionReprovides) / float64(now.Schedule.Regions)
	return time.Duration(min(part, 1) * float64(now.Timing.ReprovidesInterval))
}
