package statusquery

import (
	"context"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Source is the released form of both questions, in which api.StatusQuery.Holdings chooses between them.
type Source interface {
	StatusOf(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo
}

// Asker hides a Source, so that each caller has to name its question.
type Asker struct{ source Source }

// Over returns the Asker of a source.
func Over(source Source) Asker { return Asker{source} }

// Holdings returns what every member reports of its own part of each pin, in the order of pins. Nobody is
// asked about their shards.
func (a Asker) Holdings(ctx context.Context, pins ...api.Pin) []api.GlobalPinInfo {
	return a.source.StatusOf(ctx, pins, api.StatusQuery{Holdings: true})
}

// LocalHoldings is Holdings for this peer alone.
func (a Asker) LocalHoldings(ctx context.Context, pins ...api.Pin) []api.GlobalPinInfo {
	return a.source.StatusOf(ctx, pins, api.StatusQuery{Holdings: true, Local: true})
}

// Durability returns the status of the content of each pin, in the order of pins. It also asks the holders
// of their shards.
func (a Asker) Durability(ctx context.Context, pins ...api.Pin) []api.GlobalPinInfo {
	return a.source.StatusOf(ctx, pins, api.StatusQuery{})
}

// HoldingsOf is Holdings for one pin. If the source is a Lister, it waits only for the pin's holders.
func (a Asker) HoldingsOf(ctx context.Context, pin api.Pin) (api.GlobalPinInfo, error) {
	if lister, ok := a.source.(Lister); ok {
		return ListedHoldings(ctx, lister, pin.Cid)
	}
	for _, info := range a.Holdings(ctx, pin) {
		return info, nil
	}
	return api.GlobalPinInfo{}, unanswered(pin.Cid)
}

// Lister lists statuses by CID, and may confine them to the caller's namespace.
type Lister interface {
	StatusAll(context.Context, api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error]
}

// ListedHoldings returns what the holders of a CID report of their own parts.
func ListedHoldings(ctx context.Context, lister Lister, c api.Cid) (api.GlobalPinInfo, error) {
	for info, err := range lister.StatusAll(ctx, api.StatusQuery{Cids: []api.Cid{c}, Holdings: true}) {
		return info, err
	}
	return api.GlobalPinInfo{}, unanswered(c)
}

func unanswered(c api.Cid) error {
	return api.Errorf(api.CodeUnavailable, "the holders of %s could not be asked; try again", c)
}
