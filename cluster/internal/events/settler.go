package events

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/state"
)

// pollInterval is the pause between rounds while pins are awaited.
const pollInterval = 100 * time.Millisecond

// Log commits commands.
type Log interface {
	Propose(ctx context.Context, cmd agreement.Command) (*state.Result, error)
}

// Statuses queries peers for the status of pins.
type Statuses interface {
	StatusOf(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo
	// StatusOfClaim returns a pin's status as if the claim were its only one.
	StatusOfClaim(claim api.Claim, pin api.Pin, info api.GlobalPinInfo) api.GlobalPinInfo
}

// Settler records the pin.pinned and pin.failed events of accepted pins, during one leadership term. The
// caller sets all exported fields.
type Settler struct {
	State    *state.Pinset
	Log      Log
	Statuses Statuses
	Wall     func() time.Time
	Logger   *slog.Logger

	schedule schedule
	found    api.EventID // the schedule has the awaited pins up to this event
}

// Run polls the holders of awaited pins until ctx is cancelled. It does nothing while there are none.
func (s *Settler) Run(ctx context.Context) {
	for pause := backoff.New(pollInterval, 5*time.Second); ; {
		for changed := s.State.Changed(); s.State.Awaited() == 0; changed = s.State.Changed() {
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
		if !pause.Wait(ctx) {
			return
		}
		if err := s.round(ctx, time.Now()); err != nil {
			s.Logger.Log(ctx, agreement.FailureLevel(ctx, err, slog.LevelWarn), "cannot record the events of finished pins; will retry", "err", err)
			continue
		}
		pause.Reset()
	}
}

// round polls the pins that are due and commits their outcomes. After an error, they stay in the schedule.
func (s *Settler) round(ctx context.Context, now time.Time) error {
	if err := s.find(now); err != nil {
		return err
	}
	picked := s.schedule.pick(now)
	if len(picked) == 0 {
		return nil
	}
	cmd := state.SettlePinsCommand{Seen: s.State.Applied()}
	polls, pins, err := s.load(picked)
	if err != nil {
		return err
	}
	statuses := make(map[api.Cid]api.GlobalPinInfo, len(pins))
	for _, info := range s.Statuses.StatusOf(ctx, pins, api.StatusQuery{OmitRemote: true}) {
		statuses[info.Cid] = info
	}
	results := make([]result, len(picked))
	for _, p := range polls {
		outcome, fetching := state.PinOutcome{}, false
		if p.current {
			outcome, fetching = s.judge(p, statuses[p.ID.Cid])
		}
		r := &results[p.span]
		if p.current && outcome.Type != api.EventPinPinned {
			r.left = append(r.left, remaining{p.Accepted, fetching})
		}
		if outcome.Accepted = p.Accepted; !p.current || outcome.Type != "" {
			cmd.Outcomes, r.progress = append(cmd.Outcomes, outcome), true
		}
	}
	if err := s.commit(ctx, cmd); err != nil {
		return err
	}
	s.schedule.update(picked, results, now)
	return nil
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

// find adds the pins that were accepted since its last call to the schedule.
func (s *Settler) find(now time.Time) error {
	first, last := s.found, s.State.LastEvent()
	if first.Position++; last == s.found {
		return nil
	}
	for pin, err := range s.State.AwaitedPins(first, last) {
		if err != nil {
			return err
		}
		s.schedule.add(pin.Accepted, pin.Namespace, now)
		s.found = pin.Accepted
	}
	s.found = last
	return nil
}

// poll is an awaited pin with what the pinset has for it.
type poll struct {
	state.AwaitedPin
	span    int  // position among the picked spans
	current bool // it has been neither removed nor accepted again
	claim   api.Claim
	pin     *api.Pin
}

// load reads the awaited pins of the picked spans, and returns them with the distinct pins to ask about.
func (s *Settler) load(picked []int) (polls []poll, pins []api.Pin, err error) {
	for n, i := range picked {
		for awaited, err := range s.State.AwaitedPins(s.schedule.spans[i].first, s.schedule.spans[i].last) {
			if err != nil {
				return nil, nil, err
			}
			polls = append(polls, poll{AwaitedPin: awaited, span: n})
		}
	}
	asked := make(map[api.Cid]*api.Pin, len(polls))
	pins = make([]api.Pin, 0, len(polls)) // never grows, so pointers into it stay valid
	for i := range polls {
		p := &polls[i]
		set, err := claims.ReadOwn(s.State, p.Namespace, p.ID.Cid)
		if err != nil {
			return nil, nil, err
		}
		claim, exists := set.Find(p.Namespace, p.ID.Key)
		if !exists || !claim.Created.Equal(p.Created) {
			continue
		}
		if asked[set.Cid] == nil {
			pins = append(pins, set.Pin)
			asked[set.Cid] = &pins[len(pins)-1]
		}
		p.current, p.claim, p.pin = true, claim, asked[set.Cid]
	}
	return polls, pins, nil
}

// judge returns the event that a pin's status calls for, if any, and whether a holder is receiving its blocks.
// Pinned and failed mean what they do in the Pinning Service API, for the claim's own minimum and size limit.
func (s *Settler) judge(p poll, info api.GlobalPinInfo) (outcome state.PinOutcome, fetching bool) {
	// A holder that lists a shallow copy measures it within moments. Until then, it may exceed the claim's limit.
	_, measured := claims.SizeOf(p.claim, *p.pin, info)
	awaitsSize := false
	for _, short := range info.PeerMap {
		have, shallow := short.ShallowCopyOf(p.claim.Options.Mode)
		awaitsSize = awaitsSize || !measured && shallow && !have.Measured
	}
	info = s.Statuses.StatusOfClaim(p.claim, *p.pin, info)
	own := api.Pin{PinOptions: p.claim.Options, Allocations: p.pin.Allocations}
	switch api.ServiceStatusOf(own, info) {
	case api.ServicePinned:
		if awaitsSize {
			return outcome, true
		}
		outcome.Type = api.EventPinPinned
		outcome.Bytes, _ = claims.CompleteSize(info)
	case api.ServiceFailed:
		for _, holder := range slices.Sorted(maps.Keys(info.PeerMap)) {
			if short := info.PeerMap[holder]; short.Status == api.StatusPinError && !p.Failed {
				return state.PinOutcome{Type: api.EventPinFailed, Reason: short.Reason, Message: shorten(short.Error)}, false
			}
		}
	case api.ServicePinning:
		for _, short := range info.PeerMap {
			fetching = fetching || short.Status == api.StatusPinning && short.Blocks > 0 && short.Reason == ""
		}
	}
	return outcome, fetching
}

// maxMessage is the most bytes of a message that an event keeps.
const maxMessage = 1024

func shorten(message string) string {
	if len(message) <= maxMessage {
		return message
	}
	return strings.ToValidUTF8(message[:maxMessage], "") + "…"
}
