package client

import (
	"context"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// ID tells who the asked peer is.
func (c *Client) ID(ctx context.Context) (api.ID, error) {
	var out api.ID
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/id"}, &out)
	return out, err
}

// Version tells which release the asked peer runs.
func (c *Client) Version(ctx context.Context) (api.Version, error) {
	var out api.Version
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/version"}, &out)
	return out, err
}

// Ready returns nil when the asked peer can take writes, and unavailable, with
// the reasons, when it says that it cannot.
func (c *Client) Ready(ctx context.Context) error {
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/health/ready"}, nil)
	return err
}

// Health returns nil when the asked peer is alive: its process serves. It may
// not be able to take writes; see Ready.
func (c *Client) Health(ctx context.Context) error {
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/health"}, nil)
	return err
}

// Alerts lists what an operator should look at now, newest first.
func (c *Client) Alerts(ctx context.Context) ([]api.Alert, error) {
	var out []api.Alert
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/health/alerts"}, &out)
	return out, err
}

// AlertHistory lists the alerts that the asked peer has seen, newest first, also those
// that are over.
func (c *Client) AlertHistory(ctx context.Context) ([]api.AlertRecord, error) {
	var out []api.AlertRecord
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/health/alerts", query: url.Values{"history": {"true"}}}, &out)
	return out, err
}

// Pin asks the cluster to keep a CID and returns the stored pin.
func (c *Client) Pin(ctx context.Context, id api.Cid, options api.PinOptions) (api.PinResult, error) {
	return c.write(ctx, call{method: http.MethodPost, path: "/pins/" + id.String(), query: options.Query()})
}

// overrides are the parameters that lift a guard. A peer that does not know one has no such guard.
var overrides = []string{"force", "confirm"}

// PinPath is Pin of what a path leads to: whatever api.ParsePath reads. With force
// the options may take a protection off, and end a protected pin earlier.
func (c *Client) PinPath(ctx context.Context, path string, options api.PinOptions, force bool) (api.PinResult, error) {
	at, err := locate(path)
	if err != nil {
		return api.PinResult{}, err
	}
	q := options.Query()
	setBool(q, "force", force)
	return c.write(ctx, call{method: http.MethodPost, path: at, query: q, optional: overrides})
}

// Unpin asks the cluster to let go of a CID and returns the pin as it was.
func (c *Client) Unpin(ctx context.Context, id api.Cid) (api.PinResult, error) {
	return c.write(ctx, call{method: http.MethodDelete, path: "/pins/" + id.String()})
}

// UnpinOptions are for unpins that somebody insists on.
type UnpinOptions struct {
	Force   bool   // also of a protected pin
	Confirm string // the token (api.Error.Confirm) with which it was refused as unconfirmed
}

// UnpinPath is Unpin of what a path leads to.
func (c *Client) UnpinPath(ctx context.Context, path string, o UnpinOptions) (api.PinResult, error) {
	at, err := locate(path)
	if err != nil {
		return api.PinResult{}, err
	}
	q := url.Values{}
	setBool(q, "force", o.Force)
	setText(q, "confirm", o.Confirm)
	return c.write(ctx, call{method: http.MethodDelete, path: at, query: q, optional: overrides})
}

// ConfirmUnpins says that the unpins which were refused with a token are meant: all of
// that user's go on for a while.
func (c *Client) ConfirmUnpins(ctx context.Context, token string) (api.UnpinsConfirmed, error) {
	var out api.UnpinsConfirmed
	_, err := c.document(ctx, call{method: http.MethodPost, path: "/unpins/" + url.PathEscape(token)}, &out)
	return out, err
}

func (s *sender) write(ctx context.Context, k call) (api.PinResult, error) {
	var out api.PinResult
	header, err := s.document(ctx, k, &out.Pin)
	if err != nil {
		return api.PinResult{}, err
	}
	// A server that is not ours sends no index: 0 then.
	out.Index, _ = strconv.ParseUint(header.Get("X-Cluster-Index"), 10, 64)
	return out, nil
}

// locate returns where the API has what a path leads to.
func locate(path string) (string, error) {
	c, below, err := api.ParsePath(path)
	if err != nil || below == "" {
		return "/pins/" + c.String(), err
	}
	names := strings.Split(string(below), "/")
	for i, name := range names {
		names[i] = url.PathEscape(name)
	}
	return "/pins" + strings.Join(names, "/"), nil
}

// Allocation returns a pin of the pinset; not_found when it is not pinned.
func (c *Client) Allocation(ctx context.Context, id api.Cid) (api.Pin, error) {
	var out api.Pin
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/allocations/" + id.String()}, &out)
	return out, err
}

// Allocations yields the pins that a filter selects.
func (c *Client) Allocations(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return listing[api.Pin](ctx, c.sender, call{method: http.MethodGet, path: "/allocations", query: listQuery(filter)})
}

func listQuery(filter api.PinFilter) url.Values {
	q := filterQuery(filter, "filter")
	setText(q, "after", filter.After.String())
	setInt(q, "limit", filter.Limit)
	return q
}

// Count returns how many pins a filter selects, whatever its After and Limit.
func (c *Client) Count(ctx context.Context, filter api.PinFilter) (uint64, error) {
	return c.count(ctx, "/allocations", filterQuery(filter, "filter"))
}

// CountStatuses returns how many statuses a query selects, whatever its After
// and Limit.
func (c *Client) CountStatuses(ctx context.Context, query api.StatusQuery) (uint64, error) {
	return c.count(ctx, "/pins", statusQuery(query))
}

func (s *sender) count(ctx context.Context, path string, q url.Values) (uint64, error) {
	q.Set("count", "true")
	var out struct {
		Count *uint64 `json:"count"`
	}
	k := call{method: http.MethodGet, path: path, query: q}
	if _, err := s.document(ctx, k, &out); err != nil {
		return 0, err
	}
	if out.Count == nil {
		return 0, api.Errorf(api.CodeUnsupported, "the peer does not count what %s lists", path)
	}
	return *out.Count, nil
}

// Changes yields what changed in the pinset after a log index (0: all that is
// known), each CID with what stands there now; with follow, until ctx ends. A
// reader that was cut off goes on from the last index of which it has seen a
// later one, since one index may have many changes. Error gone: the feed does
// not reach back so far.
func (c *Client) Changes(ctx context.Context, since uint64, follow bool) iter.Seq2[api.PinChange, error] {
	q := url.Values{"since": {strconv.FormatUint(since, 10)}}
	setBool(q, "follow", follow)
	return listing[api.PinChange](ctx, c.sender, call{method: http.MethodGet, path: "/changes", query: q})
}

// Status tells how far every peer concerned got with a CID; local: only what
// the asked peer knows of itself.
func (c *Client) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	var out api.GlobalPinInfo
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/pins/" + id.String(), query: localQuery(local)}, &out)
	return out, err
}

// Explain says where a pin should be and why, and what each peer does about it.
func (c *Client) Explain(ctx context.Context, id api.Cid) (api.Explanation, error) {
	var out api.Explanation
	_, err := c.document(ctx, call{method: http.MethodGet, path: "/pins/" + id.String() + "/explain"}, &out)
	return out, err
}

// StatusAll yields the statuses that a query selects.
func (c *Client) StatusAll(ctx context.Context, query api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	q := statusQuery(query)
	setText(q, "after", query.After.String())
	setInt(q, "limit", query.Limit)
	return listing[api.GlobalPinInfo](ctx, c.sender, call{method: http.MethodGet, path: "/pins", query: q})
}

// Recover makes the peers try a failed CID again at once.
func (c *Client) Recover(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	var out api.GlobalPinInfo
	_, err := c.document(ctx, call{method: http.MethodPost, path: "/pins/" + id.String() + "/recover", query: localQuery(local)}, &out)
	return out, err
}

// RecoverAll makes the peers try everything that failed again, and yields
// what that was.
func (c *Client) RecoverAll(ctx context.Context, local bool) iter.Seq2[api.GlobalPinInfo, error] {
	return listing[api.GlobalPinInfo](ctx, c.sender, call{method: http.MethodPost, path: "/pins/recover", query: localQuery(local)})
}
