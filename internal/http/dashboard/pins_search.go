package dashboard

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// search is the query of the pins page.
type search struct {
	filter api.PinFilter
	text   string            // a part of a name, in any case
	cid    api.Cid           // if defined, the only pin to look up
	status api.TrackerStatus // if set, the peers are asked, which is slower than an index
	order  api.PinOrder      // empty for CID order
	// anyOrder allows CID order in place of order: the user chose none, and this is the first page.
	anyOrder bool
}

// parseSearch reads the search form.
func (v *request) parseSearch() (s search, err error) {
	s.filter = api.PinFilter{Namespace: v.namespaceOrAll(), Limit: pageSize + 1}
	switch text, by := v.query.Get("q"), v.query.Get("by"); {
	case text == "":
	case by == "name":
		s.filter.Name = text
	case by == "prefix":
		s.filter.NamePrefix = text
	case by == "meta":
		key, value, ok := strings.Cut(text, "=")
		if !ok || key == "" {
			return s, api.Errorf(api.CodeInvalid, "a metadata search has the form KEY=VALUE, such as project=website")
		}
		s.filter.Meta = map[string]string{key: value}
	default:
		text = strings.TrimSpace(text)
		if s.cid, err = reported.Cid(text); err != nil {
			s.cid, s.text = api.Cid{}, text
		}
	}
	if text := v.query.Get("peer"); text != "" {
		if s.filter.Peer, err = api.DecodePeer(text); err != nil {
			return s, api.Errorf(api.CodeInvalid, "invalid peer ID: %w", err)
		}
	}
	chosen, after := api.PinOrder(v.query.Get("order")), v.query.Get("after")
	if s.order = cmp.Or(chosen, api.OrderNewest); chosen == "" && s.text == "" {
		s.anyOrder = after == ""
		if last, err := api.ParseCid(after); err == nil && last.Defined() {
			s.order, s.filter.After = "", last
		}
	}
	s.status, err = api.ParseTrackerStatus(v.query.Get("status"))
	return s, err
}

// pinPage is one page of the results of a search.
type pinPage struct {
	Rows       []pinRow
	Order      api.PinOrder // empty for CID order
	Incomplete bool         // the search stopped before it had filled the page
	next       string       // cursor of the next page, if there is one
}

// add appends a row or, if the page is full, notes that there is another page.
func (p *pinPage) add(info api.GlobalPinInfo, cursor string) {
	if len(p.Rows) == pageSize {
		p.next = p.Rows[pageSize-1].cursor
		return
	}
	p.Rows = append(p.Rows, newPinRow(info, cursor))
}

// findPins returns a page without statuses.
func (v *request) findPins(ctx context.Context, s search) (pinPage, error) {
	switch {
	case s.cid.Defined():
		page := pinPage{Order: s.order}
		pin, err := v.client.In(s.filter.Namespace).Allocation(ctx, s.cid)
		if err == nil {
			page.add(pin.GlobalInfo(), "")
		} else if !errors.Is(err, api.ErrNotFound) {
			return page, err
		}
		return page, nil
	case s.order == "":
		return v.findUnsorted(ctx, s)
	case !s.anyOrder:
		return v.findSorted(ctx, s)
	}
	// Statuses and the other indexes are in CID order, so the newest of many matches can take long to find.
	brief, cancel := context.WithTimeout(ctx, partTimeout)
	defer cancel()
	page, err := v.findSorted(brief, s)
	if err != nil && brief.Err() != nil {
		return v.findUnsorted(ctx, s)
	}
	return page, err
}

// findUnsorted is findPins in CID order.
func (v *request) findUnsorted(ctx context.Context, s search) (page pinPage, _ error) {
	if s.status != 0 {
		query := api.StatusQuery{Pins: s.filter, Filter: s.status, After: s.filter.After, Limit: s.filter.Limit}
		infos, _, err := collect(v.client.StatusAll(ctx, query), 0, s.filter.Limit)
		for _, info := range infos {
			page.add(info, info.Cid.String())
		}
		return page, err
	}
	pins, _, err := collect(v.client.Allocations(ctx, s.filter), 0, s.filter.Limit)
	for _, pin := range pins {
		page.add(pin.GlobalInfo(), pin.Cid.String())
	}
	return page, err
}
