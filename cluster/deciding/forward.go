package deciding

import (
	"cmp"
	"context"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/agreement"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/claims"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
)

// Remote calls the leader when it is another peer.
type Remote interface {
	Pin(ctx context.Context, to peer.ID, in api.PinRequest) (api.PinResult, error)
	Unpin(ctx context.Context, to peer.ID, in api.UnpinRequest) (api.PinResult, error)
	Bulk(ctx context.Context, to peer.ID, in []api.BulkLine) ([]api.BulkResult, error)
	Allocate(ctx context.Context, to peer.ID, in api.PinOptions) (api.Placement, error)
	Decline(ctx context.Context, to peer.ID, in api.DeclineRequest) error
	ConfirmUnpins(ctx context.Context, to peer.ID, token string) (api.UnpinsConfirmed, error)
}

// Resolver resolves a path to a CID.
type Resolver interface {
	Resolve(ctx context.Context, path api.Path) (api.Cid, error)
}

// Pins accepts pin writes on any peer and forwards them to the leader's Decider.
type Pins struct {
	decider   *Decider
	agreement *agreement.Agreement
	remote    Remote
	resolver  Resolver
	self      peer.ID
}

// NewPins returns a Pins that uses decider while this peer leads.
func NewPins(self peer.ID, decider *Decider, remote Remote, resolver Resolver) *Pins {
	return &Pins{self: self, decider: decider, agreement: decider.deps.Agreement, remote: remote, resolver: resolver}
}

// Pin commits a pin and returns it as stored. Errors: invalid, not_found (for PinUpdate),
// not_enough_peers, no_leader, unknown_outcome.
func (c *Pins) Pin(ctx context.Context, req api.PinRequest) (api.PinResult, error) {
	if !req.Cid.Defined() {
		return api.PinResult{}, api.Errorf(api.CodeInvalid, "a pin needs a CID")
	}
	if err := cmp.Or(req.Options.Validate(), req.Reset.Validate()); err != nil {
		return api.PinResult{}, err
	}
	if err := checkClaimKey(req.Cid, req.Claim); err != nil {
		return api.PinResult{}, err
	}
	if err := c.agreement.AllowsOptions(ctx, req.Options); err != nil {
		return api.PinResult{}, err
	}
	if err := c.allowsClaims(ctx, req.Claim != ""); err != nil {
		return api.PinResult{}, err
	}
	if req.RequestID == "" {
		req.RequestID = agreement.NewRequestID()
	}
	req.By = c.caller(ctx)
	result, err := agreement.Ask(ctx, c.agreement, req, c.decider.pinWithRoom, c.remote.Pin)
	if err == nil {
		c.agreement.SawWrite(result.Index)
		result.Warning = strings.TrimSpace(result.Warning + " " + c.decider.resultWarning(&req, &result))
	}
	return result, err
}

// checkClaimKey rejects a key that could not be used in a claim's ID.
func checkClaimKey(id api.Cid, key string) error {
	if key == "" {
		return nil
	}
	_, err := api.ParseClaimID(api.ClaimID{Cid: id, Key: key}.String())
	return err
}

// allowsClaims rejects a request that needs namespace support until all peers have it: an older
// leader would apply it to the default namespace. needed is set if the request names a claim.
func (c *Pins) allowsClaims(ctx context.Context, needed bool) error {
	if !needed && api.CallerOf(ctx).In() == api.DefaultNamespace {
		return nil
	}
	return c.agreement.AllowsVersion(ctx, api.NamespacesSince)
}

// caller returns the caller's identity from ctx, with this peer as the entry point.
func (c *Pins) caller(ctx context.Context) api.Caller {
	by := api.CallerOf(ctx)
	by.Via = c.decider.deps.Peers.Self()
	return by
}

// ConfirmUnpins suspends the guard against mass unpinning for the user whose unpins were rejected
// with token, in the caller's namespace. Errors: not_found, no_leader.
func (c *Pins) ConfirmUnpins(ctx context.Context, token string) (api.UnpinsConfirmed, error) {
	if strings.Contains(token, "/") { // the leader would read the part before the slash as a namespace
		return api.UnpinsConfirmed{}, unknownTokenError(token)
	}
	return agreement.Ask(ctx, c.agreement, qualified(api.CallerOf(ctx), token), c.decider.ConfirmUnpins, c.remote.ConfirmUnpins)
}

// Unpin removes a pin and returns its last state. Errors: not_found, protected, unconfirmed,
// no_leader, unknown_outcome.
func (c *Pins) Unpin(ctx context.Context, req api.UnpinRequest) (api.PinResult, error) {
	if !req.Cid.Defined() {
		return api.PinResult{}, api.Errorf(api.CodeInvalid, "an unpin needs a CID")
	}
	if req.After != nil && !req.After.Defined() {
		req.After = nil
	}
	if req.Fallback || req.Withdraw {
		if req.After == nil {
			return api.PinResult{}, api.Errorf(api.CodeInvalid, "Fallback and Withdraw concern a replacement; name it in After")
		}
		if err := c.agreement.AllowsVersion(ctx, api.FallbackSince); err != nil { // an older leader would ignore them
			return api.PinResult{}, err
		}
	}
	if err := c.allowsClaims(ctx, req.After != nil || req.Claim != nil && *req.Claim != ""); err != nil {
		return api.PinResult{}, err
	}
	if req.RequestID == "" {
		req.RequestID = agreement.NewRequestID()
	}
	req.By = c.caller(ctx)
	result, err := agreement.Ask(ctx, c.agreement, req, c.decider.Unpin, c.remote.Unpin, api.CodeNotFound)
	if err == nil {
		c.agreement.SawWrite(result.Index)
		result.Warning = cmp.Or(result.Warning, c.stillPinned(ctx, &req))
	}
	return result, err
}

// Allocate chooses the destinations for content that is being added through this peer. Errors: as for Pin.
func (c *Pins) Allocate(ctx context.Context, options api.PinOptions) (api.Placement, error) {
	if err := options.Validate(); err != nil {
		return api.Placement{}, err
	}
	if err := c.agreement.AllowsOptions(ctx, options); err != nil {
		return api.Placement{}, err
	}
	if by := api.CallerOf(ctx); by.In() != api.DefaultNamespace || options.Erasure != "" {
		var err error
		if options, err = c.namespaceOptions(ctx, by, options); err != nil {
			return api.Placement{}, err
		}
	}
	if affinity.MayEstimate(ctx) {
		if placement, ok := c.decider.estimatePlacement(ctx, c.self, options); ok {
			return placement, nil
		}
	}
	here := func(ctx context.Context, options api.PinOptions) (api.Placement, error) {
		return c.decider.decidePlacement(ctx, c.self, options)
	}
	return agreement.Ask(ctx, c.agreement, options, here, c.remote.Allocate)
}

// namespaceOptions applies the rules of the caller's namespace to the options of an add, so that it is
// refused before any block is written and gets no more destinations than its claim will have holders.
func (c *Pins) namespaceOptions(ctx context.Context, by api.Caller, options api.PinOptions) (api.PinOptions, error) {
	if err := c.allowsClaims(ctx, true); err != nil {
		return options, err
	}
	if _, known := c.decider.deps.State.Namespace(by.In()); !known { // it may just have been created
		if err := c.agreement.Barrier(ctx); err != nil {
			return options, err
		}
	}
	namespace, err := c.decider.admitOptions(by, options, true)
	if err == nil && namespace.Quota.MaxReplication > 0 {
		options.ReplicationFactorMin, options.ReplicationFactorMax = c.decider.defaultFactors(options)
		claims.CapReplication(&options, namespace.Quota)
	}
	return options, err
}

// Decline reports to the leader that a peer cannot store a replica.
func (c *Pins) Decline(ctx context.Context, req api.DeclineRequest) error {
	return agreement.Tell(ctx, c.agreement, req, c.decider.Decline, c.remote.Decline)
}
