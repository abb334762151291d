package client

import (
	"context"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// ID describes the queried peer.
func (c *Client) ID(ctx context.Context) (api.ID, error) {
	return invoke(ctx, c.sender, ops.ID, operation.None{})
}

// Version returns the version of the queried peer.
func (c *Client) Version(ctx context.Context) (api.Version, error) {
	return invoke(ctx, c.sender, ops.Version, operation.None{})
}

// Ready returns nil if the queried peer can accept writes. Otherwise the error has code unavailable
// and lists the reasons.
func (c *Client) Ready(ctx context.Context) error {
	return c.exec(ctx, call{method: http.MethodGet, path: "/health/ready"})
}

// Health returns nil if the queried peer's process is serving, even if it cannot accept writes. See Ready.
func (c *Client) Health(ctx context.Context) error {
	return c.exec(ctx, call{method: http.MethodGet, path: "/health"})
}

// Alerts returns the active alerts, newest first.
func (c *Client) Alerts(ctx context.Context) ([]api.Alert, error) {
	return invoke(ctx, c.sender, ops.Alerts, false)
}

// AlertHistory returns the active and resolved alerts that the queried peer has seen, newest first.
func (c *Client) AlertHistory(ctx context.Context) ([]api.AlertRecord, error) {
	return invokeAs[[]api.AlertRecord](ctx, c.sender, ops.Alerts, true)
}

// Pin adds a CID to the pinset and returns the stored pin. An existing pin keeps the options that are not set,
// except its expiry.
func (c *Client) Pin(ctx context.Context, id api.Cid, options api.PinOptions) (api.PinResult, error) {
	return c.write(ctx, call{method: http.MethodPost, path: "/pins/" + id.String(), query: options.Query()})
}

// overrides are the parameters that bypass a safeguard. An older peer may ignore them, since a peer
// that lacks one also lacks the safeguard.
var overrides = []string{"force", "confirm"}

// PinPath is like Pin for any input of api.ParsePath. With force, the options may make a protected pin keep
// less, or reduce a pin's depth.
func (c *Client) PinPath(ctx context.Context, path string, options api.PinOptions, force bool) (api.PinResult, error) {
	return c.Repin(ctx, path, options, api.Reset{}, force)
}

// Repin is like PinPath, and first returns some options of an existing pin to their defaults.
func (c *Client) Repin(ctx context.Context, path string, options api.PinOptions, reset api.Reset, force bool) (api.PinResult, error) {
	at, err := pinURLPath(path)
	if err != nil {
		return api.PinResult{}, err
	}
	q := options.Query()
	maps.Copy(q, ops.Reset.Values(reset))
	if force {
		q.Set("force", "true")
	}
	return c.write(ctx, call{method: http.MethodPost, path: at, query: q, optional: overrides})
}

// Unpin removes a CID from the pinset and returns the removed pin.
func (c *Client) Unpin(ctx context.Context, id api.Cid) (api.PinResult, error) {
	return c.write(ctx, call{method: http.MethodDelete, path: "/pins/" + id.String()})
}

// UnpinOptions override the safeguards against accidental unpins.
type UnpinOptions struct {
	Force   bool   // unpin even if the pin is protected
	Confirm string // the token (api.Error.Confirm) from an error with api.CodeUnconfirmed
	Name    string // if set, the CID stays pinned under its other names
}

// UnpinPath is like Unpin for any input of api.ParsePath. A requestid removes only that request.
func (c *Client) UnpinPath(ctx context.Context, path string, o UnpinOptions) (api.PinResult, error) {
	k, err := unpinCall(path, o)
	if err != nil {
		return api.PinResult{}, err
	}
	return c.write(ctx, k)
}

// PreviewUnpin is a dry run of UnpinPath.
func (c *Client) PreviewUnpin(ctx context.Context, path string, o UnpinOptions) (api.UnpinPreview, error) {
	k, err := unpinCall(path, o)
	if err != nil {
		return api.UnpinPreview{}, err
	}
	k.query.Set("dry-run", "true")
	return fetch[api.UnpinPreview](ctx, c.sender, k)
}

func unpinCall(path string, o UnpinOptions) (call, error) {
	at, err := pinURLPath(path)
	if key := api.RequestKey(path); key != nil {
		at += "." + *key
	}
	q := ops.UnpinOverrides.Values(api.UnpinRequest{Force: o.Force, Confirm: o.Confirm})
	if o.Name != "" {
		q.Set("name", o.Name)
	}
	return call{method: http.MethodDelete, path: at, query: q, optional: overrides}, err
}

// ConfirmUnpins allows the unpins that were refused as a possible mass unpin; token is from that
// error. All unpins of that user are then allowed for a while.
func (c *Client) ConfirmUnpins(ctx context.Context, token string) (api.UnpinsConfirmed, error) {
	return invoke(ctx, c.sender, ops.ConfirmUnpins, token)
}

func (s *sender) write(ctx context.Context, k call) (api.PinResult, error) {
	var out api.PinResult
	header, err := s.doJSON(ctx, k, &out.Pin)
	if err != nil {
		return api.PinResult{}, err
	}
	// Other servers, such as IPFS Cluster, send no index, which leaves 0.
	out.Index, _ = strconv.ParseUint(header.Get("X-Cluster-Index"), 10, 64)
	out.Warning = strings.Join(header.Values("X-Cluster-Warning"), "; ")
	return out, nil
}

// pinURLPath returns the escaped API path for a CID or content path.
func pinURLPath(path string) (string, error) {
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

// Allocation returns the pinset entry of a CID, or an error with code not_found.
func (c *Client) Allocation(ctx context.Context, id api.Cid) (api.Pin, error) {
	return invoke(ctx, c.sender, ops.Allocation, id)
}

// Allocations yields the pins that a filter selects.
func (c *Client) Allocations(ctx context.Context, filter api.PinFilter) iter.Seq2[api.Pin, error] {
	return list(ctx, c.sender, ops.Allocations, allocationsRequest(filter))
}

// Count returns the number of pins that filter selects, ignoring After and Limit.
func (c *Client) Count(ctx context.Context, filter api.PinFilter) (uint64, error) {
	req := allocationsRequest(filter)
	req.Page = ops.Page{Count: true}
	return count(ctx, c.sender, ops.Allocations, req)
}

// CountStatuses returns the number of statuses that query selects, ignoring After and Limit.
func (c *Client) CountStatuses(ctx context.Context, query api.StatusQuery) (uint64, error) {
	return count(ctx, c.sender, ops.Statuses, ops.StatusesRequest{Query: query, Page: ops.Page{Count: true}})
}

func count[In, Item any](ctx context.Context, s *sender, op operation.List[In, Item], in In) (uint64, error) {
	type counted struct {
		Count *uint64 `json:"count"`
	}
	out, err := invokeAs[counted](ctx, s, op, in)
	if err != nil {
		return 0, err
	}
	if out.Count == nil {
		return 0, api.Errorf(api.CodeUnsupported, "the peer does not support counting on %s", op.Path)
	}
	return *out.Count, nil
}

// Changes yields the pinset changes after a log index (0 for all), each with the current pin. With
// follow, it continues until ctx is cancelled. One index can have many changes, so after a
// disconnect resume from the last index that was followed by a higher one. An error with code gone
// means that the feed no longer reaches back to since.
func (c *Client) Changes(ctx context.Context, since uint64, follow bool) iter.Seq2[api.PinChange, error] {
	return list(ctx, c.sender, ops.Changes, ops.ChangesRequest{Since: &since, Follow: follow})
}

// Status returns the status of a CID on all relevant peers, or with local only on the queried peer.
func (c *Client) Status(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return invoke(ctx, c.sender, ops.Status, ops.StatusRequest{Cid: id, Local: local})
}

// Explain describes a pin's placement and each peer's activity.
func (c *Client) Explain(ctx context.Context, id api.Cid) (api.Explanation, error) {
	return invoke(ctx, c.sender, ops.Explain, id)
}

// StatusAll yields the statuses that a query selects. An older peer ignores OmitRemote, so the client
// then removes those entries itself.
func (c *Client) StatusAll(ctx context.Context, query api.StatusQuery) iter.Seq2[api.GlobalPinInfo, error] {
	all := list(ctx, c.sender, ops.Statuses, ops.StatusesRequest{Query: query, Page: ops.Page{After: query.After, Limit: query.Limit}})
	if !query.OmitRemote || query.Shows(api.StatusRemote) {
		return all
	}
	return func(yield func(api.GlobalPinInfo, error) bool) {
		for info, err := range all {
			maps.DeleteFunc(info.PeerMap, func(_ string, short api.PinInfoShort) bool { return short.Status == api.StatusRemote })
			if !yield(info, err) {
				return
			}
		}
	}
}

// Recover retries a failed pin immediately.
func (c *Client) Recover(ctx context.Context, id api.Cid, local bool) (api.GlobalPinInfo, error) {
	return invoke(ctx, c.sender, ops.Recover, ops.StatusRequest{Cid: id, Local: local})
}

// RecoverAll retries all failed pins and yields their statuses.
func (c *Client) RecoverAll(ctx context.Context, local bool) iter.Seq2[api.GlobalPinInfo, error] {
	return list(ctx, c.sender, ops.RecoverAll, local)
}
