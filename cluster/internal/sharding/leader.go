package sharding

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/allocator"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/factors"
	"github.com/holdfast-ipfs/holdfast/internal/replica/statusquery"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Pins commits changes to pins and knows the peers. See leading.Pins.
type Pins interface {
	Decide(context.Context, api.Cid, func(context.Context) (agreement.Command, error)) (api.PinResult, error)
	Pin(context.Context, api.PinRequest) (api.PinResult, error)
	Replace(ctx context.Context, pin api.Pin, excluded map[peer.ID]bool, copied bool) (agreement.Command, error)
	Look(excluded map[peer.ID]bool) (candidates []allocator.Candidate, undecided bool)
}

// Leader manages shards while this peer leads. The caller sets all exported fields.
type Leader struct {
	Defaults  api.Policy
	Factors   factors.Source // if not nil, it replaces the factors of Defaults
	State     *state.Pinset
	Agreement *agreement.Agreement
	Pins      Pins
	Ask       statusquery.Asker
	Watcher   *watch.Watcher
	View      func() []api.PeerView
	Wall      func() time.Time
	Logger    *slog.Logger

	renewals   renewals
	written    recentWrites
	unreadable map[string]time.Time // since when each unfinished layout has been out of reach; only Run uses it
	onlyForm   map[string]time.Time // since when each has been the only readable or the safer form of its pin; likewise
	holderDown map[string]time.Time // since when its conversion has waited only for holders that do not answer; likewise

	unbuiltBytes uint64 // the known sizes of the pins that were building when this round began; likewise
}

// Bindings returns the handlers of the operations on shards.
func (l *Leader) Bindings() []operation.Binding {
	return []operation.Binding{
		ops.Convert.Bind(l.convert),
		ops.LeaseShards.Bind(operation.NoResponse(l.lease)),
		ops.PlaceShard.Bind(l.placeAvoidingLate),
		ops.PinShard.Bind(l.pinShard),
		ops.PinStripe.Bind(operation.NoResponse(l.pinStripe)),
		ops.ReportBuild.Bind(operation.NoResponse(l.reportBuild)),
	}
}

const (
	roundInterval = time.Second
	idleFactor    = 10 // a slow round is followed by a pause this many times as long
	maxPause      = time.Minute
)

// Run works until ctx is cancelled, which must happen when leadership ends.
func (l *Leader) Run(ctx context.Context) {
	l.renewals.keepOnly(nil)
	r, leases := l.newReviewer(l.State), leaseList{}
	defer r.polls.Close()
	inRounds(ctx, func(ctx context.Context) error { return errors.Join(l.expireLeases(ctx, &leases), r.reviewPins(ctx)) })
}

// inRounds repeats round, which must read nothing while the cluster is idle.
func inRounds(ctx context.Context, round func(context.Context) error) {
	for pause := roundInterval; backoff.Poll(ctx, pause); {
		start := time.Now()
		worker.Report(ctx, round(ctx))
		pause = min(max(roundInterval, idleFactor*time.Since(start)), maxPause)
	}
}

// update commits what change makes of the current version of a pin, whose Revision is 0 if there is none.
// change returns nil if nothing is to be done.
func (l *Leader) update(ctx context.Context, id api.Cid, change func(api.Pin) (agreement.Command, error)) error {
	_, err := l.Pins.Decide(ctx, id, func(context.Context) (agreement.Command, error) {
		pin, _, err := l.State.Get(id.Cid)
		if err != nil {
			return nil, err
		}
		cmd, err := change(pin)
		if cmd == nil && err == nil {
			err = agreement.ErrNothingToDo
		}
		return cmd, err
	})
	if errors.Is(err, agreement.ErrNothingToDo) {
		return nil
	}
	return err
}

// withSharding returns the command that gives a pin another form. to may be nil.
func (l *Leader) withSharding(pin api.Pin, to *api.Sharding) state.PinCommand {
	return state.PinCommand{Pin: pin, Expect: pin.Revision, At: l.Wall(), Sharding: &state.ShardingChange{To: to}}
}

// statusOf asks the holders of a pin afresh.
func (l *Leader) statusOf(ctx context.Context, pin api.Pin) copies.Summary {
	for _, info := range l.Ask.Holdings(ctx, pin) {
		return copies.Of(pin, info)
	}
	return copies.Summary{Pin: pin}
}

func (l *Leader) hasShards(layout string) (bool, error) {
	for _, err := range l.State.Shards(layout) {
		return err == nil, err
	}
	return false, nil
}

// shardsOf lists the CIDs of a layout, so that no iterator of the pinset is open while the caller waits.
func (l *Leader) shardsOf(layout string) (ids []api.Cid, _ error) {
	for shard, err := range l.State.Shards(layout) {
		if err != nil {
			return nil, err
		}
		ids = append(ids, shard.Cid)
	}
	return ids, nil
}

// parallelWrites is the number of shards that are changed at once, so that they share log entries.
const parallelWrites = 32

func (l *Leader) eachShard(ctx context.Context, layout string, do func(context.Context, api.Cid) error) error {
	ids, err := l.shardsOf(layout)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(parallelWrites)
	for _, id := range ids {
		group.Go(func() error { return do(ctx, id) })
	}
	return cmp.Or(group.Wait(), err)
}
