package dashboard

import (
	"context"
	"slices"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

type historyData struct {
	pinHeader
	Events part[[]api.Event] // newest first
	Former part[[]api.FormerHolder]
	Rows   []api.AuditRecord
	Pager  pager
}

// pinHistory shows what happened to a pin and who changed it. It scans two logs, so it is not refreshed.
func (v *request) pinHistory() error {
	ctx, cancel := v.context()
	defer cancel()
	header, err := v.findPin(ctx, "/history")
	if err != nil {
		return err
	}
	data := historyData{pinHeader: header}
	var parts sync.WaitGroup
	data.Events.load(ctx, &parts, func(ctx context.Context) ([]api.Event, error) { return v.newestEvents(ctx, header.Pin.Cid) })
	data.Former.load(ctx, &parts, func(ctx context.Context) ([]api.FormerHolder, error) {
		explanation, err := v.in().Explain(ctx, header.Pin.Cid)
		return explanation.Former, err
	})
	data.Rows, data.Pager, err = v.auditPage(ctx, api.AuditQuery{Cid: header.Pin.Cid, Namespace: header.Namespace})
	if parts.Wait(); err != nil {
		return err
	}
	return render(v, header.view("history"), data)
}

// newestEvents returns the last page of a pin's events, newest first.
func (v *request) newestEvents(ctx context.Context, c api.Cid) (events []api.Event, err error) {
	for event, err := range v.in().Events(ctx, api.EventQuery{EventFilter: api.EventFilter{Cids: []api.Cid{c}}, Oldest: true, NoFollow: true}) {
		if err != nil {
			return nil, err
		}
		events = append(events[max(0, len(events)-pageSize+1):], event)
	}
	slices.Reverse(events)
	return events, nil
}
