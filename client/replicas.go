package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Copies groups the operations on replicas: repair, maintenance, rebalance, scrub, usage, storage
// proofs and policy. It is embedded in Client.
type Copies struct{ s *sender }

// Repair returns the progress of restoring and moving replicas, and what is blocking it.
func (c Copies) Repair(ctx context.Context) (api.Repair, error) {
	return fetch[api.Repair](ctx, c.s, call{method: http.MethodGet, path: "/repair"})
}

// Maintain optionally begins or ends a maintenance window (a pause of repair), and lists the windows.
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
	return fetch[[]api.Maintenance](ctx, c.s, call{method: method, path: "/maintenance", query: q})
}

// Rebalance optionally plans, begins or cancels a rebalance, and returns the peers' utilization and
// the progress.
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
		return api.Rebalance{}, api.Errorf(api.CodeInvalid, "only one of plan, begin and cancel can be requested at a time")
	}
	return fetch[api.Rebalance](ctx, c.s, at)
}

// Scrub optionally starts or pauses the verification of stored blocks, and returns its progress.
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
	return fetch[[]api.Scrub](ctx, c.s, at)
}

// Usage returns the size of the pins that filter selects, in total and per peer. It ignores After and
// Limit.
func (c Copies) Usage(ctx context.Context, filter api.PinFilter) (api.Usage, error) {
	return fetch[api.Usage](ctx, c.s, call{method: http.MethodGet, path: "/usage", query: filterQuery(filter, "type")})
}

// Sizes yields the pins that filter selects, with their sizes. It queries the holders, so it is
// slower than Allocations.
func (c Copies) Sizes(ctx context.Context, filter api.PinFilter) iter.Seq2[api.SizedPin, error] {
	q := listQuery(filter)
	setBool(q, "size", true)
	return listing[api.SizedPin](ctx, c.s, call{method: http.MethodGet, path: "/allocations", query: q, optional: []string{"size"}})
}

// Prove collects storage proofs from the holders of a pin. Supply a random nonce to be sure that no
// peer knew it in advance; if it is empty, the peer generates one.
func (c Copies) Prove(ctx context.Context, in api.Challenge) (api.Proof, error) {
	q := url.Values{}
	setText(q, "nonce", in.Nonce)
	return fetch[api.Proof](ctx, c.s, call{method: http.MethodGet, path: "/pins/" + in.Cid.String() + "/proof", query: q})
}

// Policy optionally previews, begins or cancels applying the default replication settings to
// existing pins, and returns those settings and the progress.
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
	return fetch[api.PolicyChange](ctx, c.s, at)
}
