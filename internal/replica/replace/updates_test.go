package replace

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recordingPinset is a pinset whose leader records replacements.
type recordingPinset struct{ *pinset }

func (p recordingPinset) Unpin(_ context.Context, r api.UnpinRequest) (api.PinResult, error) {
	pin := p.pins[r.Cid]
	if r.Revision != pin.Revision {
		return api.PinResult{}, api.Errorf(api.CodeConflict, "changed meanwhile")
	}
	pin.Claimed, pin.Metadata = true, map[string]string{api.MetaReplacedBy: r.After.Cid.String()}
	p.pins[r.Cid] = pin
	return api.PinResult{Pin: pin}, nil
}

// Only a request for the old pin cancels an update, and not what the leader has done since it was read.
func TestBeginAfterAChange(t *testing.T) {
	for name, test := range map[string]struct {
		change   func(*api.Pin)
		recorded bool
	}{
		"repaired":      {func(p *api.Pin) { p.Allocations = []peer.ID{"three"} }, true},
		"sharded":       {func(p *api.Pin) { p.Sharding = &api.Sharding{State: api.ShardsStored} }, true},
		"pinned again":  {func(p *api.Pin) { p.Timestamp = p.Timestamp.Add(time.Microsecond) }, false},
		"other options": {func(p *api.Pin) { p.Name = "kept" }, false},
	} {
		old, next := numbered(t, 1), numbered(t, 2)
		read := pinned(old, 3)
		changed := read
		changed.Revision = 5
		test.change(&changed)
		p := recordingPinset{&pinset{pins: map[api.Cid]api.Pin{old: changed, next: pinned(next, 4)}}}
		got := Open("", p, slog.New(slog.DiscardHandler)).Begin(t.Context(), read, next)
		if isRecorded(got) != test.recorded || isRecorded(p.pins[old]) != test.recorded {
			t.Errorf("%s: Begin returns %+v, and the pinset has %+v", name, got, p.pins[old])
		}
	}
}
