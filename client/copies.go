package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Copies asks how the cluster moves copies of pins between its peers, how much they are,
// and whether they are whole. Every Client has its methods.
type Copies struct{ s *sender }

// Repair tells what moves, and what holds it up.
func (c Copies) Repair(ctx context.Context) (api.Repair, error) {
	var out api.Repair
	_, err := c.s.document(ctx, call{method: http.MethodGet, path: "/repair"}, &out)
	return out, err
}

// Maintain lists the maintenance that there is, and begins or ends one if the request
// says so.
func (c Copies) Maintain(ctx context.Context, req api.MaintenanceRequest) ([]api.Maintenance, error) {
	if err := req.Validate(); err != nil {
		return nil, err
	}
	method, q := http.MethodGet, url.Values{}
	switch {
	case req.Begin:
		method = http.MethodPost
		if req.For > 0 {
			q.Set("for", req.For.String())
		}
	case req.End:
		method = http.MethodDelete
	}
	if req.Peer != "" && method != http.MethodGet {
		q.Set("peer", req.Peer.String())
	}
	var out []api.Maintenance
	_, err := c.s.document(ctx, call{method: method, path: "/maintenance", query: q}, &out)
	return out, err
}

// Rebalance tells how full the peers are and how far it is to make them equally full. The
// request may begin or cancel that, or ask what it would move.
func (c Copies) Rebalance(ctx context.Context, req api.RebalanceRequest) (api.Rebalance, error) {
	at := call{method: http.MethodGet, path: "/rebalance"}
	switch req {
	case api.RebalanceRequest{}:
	case api.RebalanceRequest{Plan: true}:
		at.path = "/rebalance/plan"
	case api.RebalanceRequest{Begin: true}:
		at.method = http.MethodPost
	case api.RebalanceRequest{Cancel: true}:
		at.method = http.MethodDelete
	default:
		return api.Rebalance{}, api.Errorf(api.CodeInvalid, "a rebalance is planned, begun or cancelled, one at a time")
	}
	var out api.Rebalance
	_, err := c.s.document(ctx, at, &out)
	return out, err
}

// Scrub tells how far the peers are with reading again what their pins need. The request
// may start or pause that.
func (c Copies) Scrub(ctx context.Context, req api.ScrubRequest) ([]api.Scrub, error) {
	if err := req.Validate(); err != nil {
		return nil, err
	}
	at := call{method: http.MethodGet, path: "/scrub", query: url.Values{}}
	switch {
	case req.Start:
		at.method = http.MethodPost
	case req.Pause:
		at.method, at.path = http.MethodPost, "/scrub/pause"
		if req.For > 0 {
			at.query.Set("for", req.For.String())
		}
	}
	if req.Peer != "" {
		at.query.Set("peer", req.Peer.String())
	}
	var out []api.Scrub
	_, err := c.s.document(ctx, at, &out)
	return out, err
}

// Usage tells how much the pins that a filter selects are, in all and on each peer. Its
// After and Limit do not count.
func (c Copies) Usage(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	var out api.Usage
	_, err := c.s.document(ctx, call{method: http.MethodGet, path: "/usage", query: filterQuery(filter, "type")}, &out)
	return out, err
}

// Sizes yields the pins that a filter selects, each with how much it is. The holders are
// asked for that, so it takes longer than Allocations.
func (c Copies) Sizes(ctx context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	q := listQuery(filter)
	setBool(q, "size", true)
	return listing[api.SizedPin](ctx, c.s, call{method: http.MethodGet, path: "/allocations", query: q, optional: []string{"size"}})
}

// Prove has the holders of a pin show that they have it. A nonce of one's own is one that
// nobody in the cluster can have known before; "": the peer that is asked makes one.
func (c Copies) Prove(ctx context.Context, in api.Challenge) (api.Proof, error) {
	var out api.Proof
	q := url.Values{}
	setText(q, "nonce", in.Nonce)
	_, err := c.s.document(ctx, call{method: http.MethodGet, path: "/pins/" + in.Cid.String() + "/proof", query: q}, &out)
	return out, err
}

// Policy tells which defaults new pins get, and how far the others follow them. The
// request may begin or cancel to change these, or ask what that would take.
func (c Copies) Policy(ctx context.Context, req api.PolicyRequest) (api.PolicyChange, error) {
	if err := req.Validate(); err != nil {
		return api.PolicyChange{}, err
	}
	at := call{method: http.MethodGet, path: "/policy", query: url.Values{}}
	switch {
	case req.Diff:
		at.path = "/policy/diff"
	case req.Begin:
		at.method = http.MethodPost
	case req.Cancel:
		at.method = http.MethodDelete
	}
	if req.FromMin != 0 {
		at.query.Set("from-min", strconv.Itoa(req.FromMin))
		at.query.Set("from-max", strconv.Itoa(req.FromMax))
	}
	var out api.PolicyChange
	_, err := c.s.document(ctx, at, &out)
	return out, err
}
