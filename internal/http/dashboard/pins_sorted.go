package dashboard

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
)

// sortHeader is the heading of a column by which the pins can be sorted.
type sortHeader struct {
	URL       string // sorts by the column, or reverses its order
	Direction string // the value of aria-sort
	Arrow     string
}

func (v *request) sortHeader(current, descending, ascending api.PinOrder) sortHeader {
	link := func(order api.PinOrder) string { return v.here("order", string(order), "after", "", "trail", "") }
	switch current {
	case descending:
		return sortHeader{link(ascending), "descending", " ↓"}
	case ascending:
		return sortHeader{link(descending), "ascending", " ↑"}
	}
	return sortHeader{link(descending), "none", ""}
}

// findSorted is findPins for a search with an order.
func (v *request) findSorted(ctx context.Context, s search) (pinPage, error) {
	page := pinPage{Order: s.order}
	query := api.SortQuery{Order: s.order, Filter: s.filter, Status: s.status, Search: s.text, After: v.query.Get("after"), Limit: s.filter.Limit}
	for pin, err := range v.client.SortedPins(ctx, query) {
		switch {
		case err != nil:
			return pinPage{}, err
		case pin.Incomplete:
			page.Incomplete, page.next = true, pin.Cursor
		default:
			page.add(pin.Pin.GlobalInfo(), pin.Cursor)
		}
	}
	return page, nil
}
