package events

import (
	"context"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/replica/copies"
	"github.com/holdfast-ipfs/holdfast/internal/replica/watch"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Log commits commands.
type Log interface {
	Propose(ctx context.Context, cmd agreement.Command) (*state.Result, error)
}

// Statuses applies a claim's limits to a status.
type Statuses interface {
	// StatusOfClaim returns a pin's status as if the claim were its only one.
	StatusOfClaim(claim api.Claim, pin api.Pin, info api.GlobalPinInfo) api.GlobalPinInfo
}

// Settler records the pin.pinned and pin.failed events of accepted pins, during one leadership term. The
// caller sets all exported fields.
type Settler struct {
	State    *state.Pinset
	Log      Log
	Statuses Statuses
	Watcher  *watch.Watcher
	Wall     func() time.Time
	Logger   *slog.Logger

	backlog *watch.Backlog[awaited]
	found   api.EventID // the awaited pins up to this event have been offered to the backlog
}

// awaited is an accepted pin that has no pin.pinned event yet.
type awaited state.AwaitedPin

func (a awaited) Pin() (string, api.Cid) { return a.Namespace, a.ID.Cid }

// Run watches the awaited pins until ctx is cancelled. It does nothing while there are none.
func (s *Settler) Run(ctx context.Context) {
	s.backlog, s.found = watch.NewBacklog(s.Watcher.Subscribe(watch.Options{Partial: true}), s.scan), api.EventID{}
	s.backlog.Run(ctx, watch.Table{Changed: s.State.Changed, Find: s.find, Settle: s.settle, Report: func(err error) {
		if worker.Report(ctx, err); err != nil {
			s.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot record the events of finished pins; will retry", "err", err)
		}
	}})
}

// settle commits the outcomes that updates call for.
func (s *Settler) settle(ctx context.Context, updates []watch.Update) (err error) {
	cmd, waiting := state.SettlePinsCommand{Seen: s.State.Applied()}, make([][]awaited, len(updates))
	for i, u := range updates {
		if waiting[i], err = s.decide(&cmd, u); err != nil {
			return err
		}
	}
	slices.SortFunc(cmd.Outcomes, func(a, b state.PinOutcome) int { return a.Accepted.Compare(b.Accepted) })
	if err := s.commit(ctx, cmd); err != nil {
		return err
	}
	for i, u := range updates {
		s.backlog.Keep(u, waiting[i])
	}
	return nil
}

// decide adds the outcomes for one CID to cmd, and returns the pins that are still awaited afterwards.
func (s *Settler) decide(cmd *state.SettlePinsCommand, u watch.Update) (waiting []awaited, err error) {
	var own claims.Set
	namespace := "" // of own
	for _, pin := range s.backlog.Items(u.Pin.Cid) {
		if pin.Namespace != namespace {
			namespace = pin.Namespace
			if own.Claims, err = s.State.ClaimsOf(namespace, pin.ID.Cid.Cid); err != nil {
				return nil, err
			}
		}
		claim, exists := own.Find(namespace, pin.ID.Key)
		current := exists && claim.LastRequested().Equal(pin.Created) // neither removed nor accepted again
		var outcome state.PinOutcome
		if current && !u.Gone && u.Seen >= pin.Accepted.Index {
			outcome = s.judge(claim, u, pin.Failed)
		}
		if outcome.Accepted = pin.Accepted; !current || outcome.Type != "" {
			cmd.Outcomes = append(cmd.Outcomes, outcome)
		}
		if current && outcome.Type != api.EventPinPinned {
			pin.Failed = pin.Failed || outcome.Type == api.EventPinFailed
			waiting = append(waiting, pin)
		}
	}
	return waiting, nil
}

const (
	// commandBytes is the estimated size at which a command is full. A log entry holds 512 KiB.
	commandBytes = 256 << 10
	// outcomeBytes is more than an outcome takes in a command, without its message.
	outcomeBytes = 64
)

// commit records the outcomes of cmd, in as many commands as their size needs.
func (s *Settler) commit(ctx context.Context, cmd state.SettlePinsCommand) error {
	for rest := cmd.Outcomes; len(rest) > 0; {
		count := 0
		for size := 0; count < len(rest) && size < commandBytes; count++ {
			size += outcomeBytes + len(rest[count].Message)
		}
		cmd.Outcomes, cmd.At, rest = rest[:count], s.Wall(), rest[count:]
		if _, err := s.Log.Propose(ctx, cmd); err != nil {
			return err
		}
	}
	return nil
}

// find offers the pins that were accepted since its last call, those of one log entry and namespace together.
func (s *Settler) find() error {
	first, last := s.found, s.State.LastEvent()
	if first.Position++; last == s.found {
		return nil
	}
	var write []awaited
	offer := func() {
		if len(write) > 0 {
			s.backlog.Offer(write[0].Namespace, write)
			s.found, write = write[len(write)-1].Accepted, write[:0]
		}
	}
	for pin, err := range s.State.AwaitedPins(first, last) {
		if err != nil {
			return err
		}
		if len(write) > 0 && (pin.Accepted.Index != write[0].Accepted.Index || pin.Namespace != write[0].Namespace) {
			offer()
		}
		write = append(write, awaited(pin))
	}
	offer()
	s.found = last
	return nil
}

// scan lists the awaited pins of a namespace that were accepted after another.
func (s *Settler) scan(namespace string, after awaited) iter.Seq2[awaited, error] {
	return func(yield func(awaited, error) bool) {
		for pin, err := range s.State.AwaitedPins(after.Accepted, s.found) {
			if (err != nil || pin.Namespace == namespace && pin.Accepted != after.Accepted) && !yield(awaited(pin), err) {
				return
			}
		}
	}
}

// judge returns the event that a pin's status calls for, if any. Pinned and failed mean what they do in the
// Pinning Service API, for the claim's own replication and size limit. failed says that it has failed before.
func (s *Settler) judge(claim api.Claim, u watch.Update, failed bool) state.PinOutcome {
	shared := u.Copies()
	own := shared
	if u.Pin.Claimed {
		own = copies.Of(api.Pin{PinOptions: claim.Options, Allocations: u.Pin.Allocations}, s.Statuses.StatusOfClaim(claim, u.Pin, u.Status))
	}
	switch own.Service() {
	case api.ServicePinned:
		// A holder that lists a shallow copy measures it within moments. Until then, it may exceed the claim's limit.
		if _, measured := shared.SizeAt(claim.Options.Mode); measured || !shared.Any(func(h copies.Holder) bool {
			have, shallow := h.ShallowCopyOf(claim.Options.Mode)
			return shallow && !have.Measured
		}) {
			return state.PinOutcome{Type: api.EventPinPinned, Bytes: own.Size}
		}
	case api.ServiceFailed:
		if holder, found := own.Failure(); found && !failed {
			return state.PinOutcome{Type: api.EventPinFailed, Reason: holder.Reason, Message: shorten(holder.Error)}
		}
	}
	return state.PinOutcome{}
}

// maxMessage is the most bytes of a message that an event keeps.
const maxMessage = 1024

func shorten(message string) string {
	if len(message) <= maxMessage {
		return message
	}
	return strings.ToValidUTF8(message[:maxMessage], "") + "…"
}
