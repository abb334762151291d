package announce

import (
	"context"
	"log/slog"
	"time"

	"github.com/ipfs/boxo/provider"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p-kad-dht/provider/stats"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// maxQueued limits the new keys that the provider of one DHT has in memory.
	maxQueued = 3 * maxBacklog
	// pageKeys is how many keys of a cycle Overflow queues at a time.
	pageKeys = 16 << 10

	overflowInterval = 10 * time.Second
	pageInterval     = 200 * time.Millisecond
)

// sweeper is Kubo's provider for one DHT.
type sweeper interface {
	Stats(context.Context) (stats.Stats, error)
	ProvideOnce(...multihash.Multihash) error
	Clear() int
}

// Overflow handles the keys that Kubo's provider cannot have in memory. It empties a queue that has grown too
// long; those keys stay in the keystore, and are announced when their region is due. And if a small DHT is how
// others find the node, it announces each cycle there in pages, because the provider gets only sweptKeys.
type Overflow struct {
	sweepers []sweeper
	outward  func(context.Context) sweeper // the one whose announcements leave the cluster, or nil
	keys     provider.KeyChanFunc
	interval time.Duration
	logger   *slog.Logger
	progress func(stats.Stats) // gets those of the first sweeper, which is for the public DHT
}

// NewOverflow returns nil if the node has no sweeping provider. Run passes the statistics of the public DHT to progress.
func NewOverflow(kubo *core.IpfsNode, interval time.Duration, isMember func(peer.ID) bool, progress func(stats.Stats), logger *slog.Logger) *Overflow {
	both := dualProvider(kubo)
	if both == nil {
		return nil
	}
	var reach Reach
	outward := func(ctx context.Context) sweeper {
		switch {
		case !reach.Online(ctx, kubo, isMember):
			return nil
		case reach.public:
			return both.WAN
		}
		return both.LAN
	}
	return &Overflow{[]sweeper{both.WAN, both.LAN}, outward, kubo.ProvidingKeyChanFunc, interval, logger, progress}
}

// Run returns when ctx ends.
func (o *Overflow) Run(ctx context.Context) {
	for due := time.Now(); backoff.Sleep(ctx, overflowInterval); {
		o.trim(ctx)
		if to, _ := o.sampled(ctx); to != nil && !time.Now().Before(due) {
			if began := time.Now(); o.announceCycle(ctx, to) {
				due = began.Add(o.interval)
			}
		}
	}
}

// HasRoom reports whether announcements leave the cluster and few are waiting. It is true if o is nil. Do not call it
// on an Overflow that runs.
func (o *Overflow) HasRoom(ctx context.Context) bool {
	if o == nil {
		return true
	}
	to := o.outward(ctx)
	if to == nil {
		return false
	}
	now, err := to.Stats(ctx)
	return err == nil && queuedKeys(now) <= pageKeys
}

func queuedKeys(now stats.Stats) int {
	return int(now.Queues.PendingKeyProvides) + now.Operations.Ongoing.KeyProvides
}

// trim empties the queues that are too long, and reports whether that of the outward DHT was one.
func (o *Overflow) trim(ctx context.Context) (outward bool) {
	for i, s := range o.sweepers {
		now, err := s.Stats(ctx)
		if err == nil && i == 0 {
			o.progress(now)
		}
		if err != nil || queuedKeys(now) <= maxQueued {
			continue
		}
		if count := s.Clear(); count > 0 && s == o.outward(ctx) {
			o.logger.Warn("CIDs arrive faster than they can be announced; some are announced only within ipfs.provide_interval", "count", count)
			outward = true
		}
	}
	return outward
}

// sampled returns the outward provider if it may get only a sample of the keys. The margins allow for uneven regions.
func (o *Overflow) sampled(ctx context.Context) (_ sweeper, queued int) {
	to := o.outward(ctx)
	if to == nil {
		return nil, 0
	}
	now, err := to.Stats(ctx)
	if bits := now.Schedule.AvgPrefixLength; err != nil || bits < 0 || bits >= wideRegionBits+2 || now.Schedule.Keys < sweptKeys*9/10 {
		return nil, 0
	}
	return to, queuedKeys(now)
}

// announceCycle reports whether it has passed all keys to a provider.
func (o *Overflow) announceCycle(ctx context.Context, to sweeper) bool {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	keys, err := o.keys(ctx)
	if err != nil {
		o.logger.Warn("cannot list the CIDs to announce", "err", err)
		return false
	}
	var page []multihash.Multihash
	for c := range keys {
		if page = append(page, c.Hash()); len(page) == pageKeys {
			if !o.announcePage(ctx, to, page) {
				return false
			}
			page = nil
		}
	}
	return o.announcePage(ctx, to, page)
}

// announcePage waits until the provider's queue is short. It gives up if earlier pages may have been dropped.
func (o *Overflow) announcePage(ctx context.Context, to sweeper, page []multihash.Multihash) bool {
	for !o.trim(ctx) {
		current, queued := o.sampled(ctx)
		if current == to && queued <= pageKeys {
			return to.ProvideOnce(page...) == nil
		}
		if current != to || !backoff.Sleep(ctx, pageInterval) {
			break
		}
	}
	return false
}
