package rpc

import (
	"context"
	"errors"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Client calls other peers. Errors keep the code that they had on the remote peer; CodeUnavailable
// means that the peer was not reached or its reply was lost.
type Client struct {
	transport Transport
	CopiesClient
}

// NewClient returns a Client that uses t.
func NewClient(t Transport) *Client {
	c := &Client{transport: t}
	c.CopiesClient = CopiesClient{c}
	return c
}

func call[In, Out any](ctx context.Context, c *Client, to peer.ID, service, method string, in In) (Out, error) {
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	var reply Reply[Out]
	if err := c.transport.Call(ctx, to, service, method, in, &reply); err != nil {
		var none Out // an abandoned call may still be writing to reply
		return none, err
	}
	if reply.Err != nil {
		return reply.Value, reply.Err
	}
	return reply.Value, nil
}

// Pin forwards a pin to the leader.
func (c *Client) Pin(ctx context.Context, to peer.ID, in api.PinRequest) (api.PinResult, error) {
	return call[api.PinRequest, api.PinResult](ctx, c, to, serviceCluster, "Pin", in)
}

// Unpin forwards an unpin to the leader.
func (c *Client) Unpin(ctx context.Context, to peer.ID, in api.UnpinRequest) (api.PinResult, error) {
	return call[api.UnpinRequest, api.PinResult](ctx, c, to, serviceCluster, "Unpin", in)
}

// Bulk forwards lines of a bulk write to the leader.
func (c *Client) Bulk(ctx context.Context, to peer.ID, in []api.BulkLine) ([]api.BulkResult, error) {
	return call[[]api.BulkLine, []api.BulkResult](ctx, c, to, serviceCluster, "Bulk", in)
}

// Allocate requests from the leader the placement of an add.
func (c *Client) Allocate(ctx context.Context, to peer.ID, in api.PinOptions) (api.Placement, error) {
	return call[api.PinOptions, api.Placement](ctx, c, to, serviceCluster, "Allocate", in)
}

// Decline reports to the leader that this peer cannot hold a replica.
func (c *Client) Decline(ctx context.Context, to peer.ID, in api.DeclineRequest) error {
	_, err := call[api.DeclineRequest, Nothing](ctx, c, to, serviceCluster, "Decline", in)
	return err
}

// ConfirmUnpins confirms to the leader that a mass unpin is intended.
func (c *Client) ConfirmUnpins(ctx context.Context, to peer.ID, token string) (api.UnpinsConfirmed, error) {
	return call[string, api.UnpinsConfirmed](ctx, c, to, serviceCluster, "ConfirmUnpins", token)
}

// Manage forwards a change to namespaces, API tokens or the audit log to the leader.
func (c *Client) Manage(ctx context.Context, to peer.ID, in api.ManageRequest) (api.ManageResult, error) {
	return call[api.ManageRequest, api.ManageResult](ctx, c, to, serviceCluster, "Manage", in)
}

// ReadIndex returns the leader's index that a consistent read must reach.
func (c *Client) ReadIndex(ctx context.Context, to peer.ID) (uint64, error) {
	return call[Nothing, uint64](ctx, c, to, serviceCluster, "ReadIndex", Nothing{})
}

// RemovePeer requests that the leader remove a member.
func (c *Client) RemovePeer(ctx context.Context, to peer.ID, in api.RemoveRequest) error {
	_, err := call[api.RemoveRequest, Nothing](ctx, c, to, serviceCluster, "RemovePeer", in)
	return err
}

// SetRole sets a member's desired role on the leader.
func (c *Client) SetRole(ctx context.Context, to peer.ID, in api.RoleRequest) error {
	_, err := call[api.RoleRequest, Nothing](ctx, c, to, serviceCluster, "SetRole", in)
	return err
}

// TransferLeadership requests that the leader hand leadership to next.
func (c *Client) TransferLeadership(ctx context.Context, to, next peer.ID) error {
	_, err := call[peer.ID, Nothing](ctx, c, to, serviceCluster, "TransferLeadership", next)
	return err
}

// Drain reports, starts or cancels the drain of a peer on the leader.
func (c *Client) Drain(ctx context.Context, to peer.ID, in api.DrainRequest) (api.Drain, error) {
	return call[api.DrainRequest, api.Drain](ctx, c, to, serviceCluster, "Drain", in)
}

// CreateToken registers a join token with the leader.
func (c *Client) CreateToken(ctx context.Context, to peer.ID, in api.TokenRequest) error {
	_, err := call[api.TokenRequest, Nothing](ctx, c, to, serviceCluster, "CreateToken", in)
	return err
}

// PutMember sends this peer's current name and addresses to the leader.
func (c *Client) PutMember(ctx context.Context, to peer.ID, in api.Member) error {
	_, err := call[api.Member, Nothing](ctx, c, to, serviceCluster, "PutMember", in)
	return err
}

// ID returns a peer's identity.
func (c *Client) ID(ctx context.Context, to peer.ID) (api.ID, error) {
	return call[Nothing, api.ID](ctx, c, to, serviceCluster, "LocalID", Nothing{})
}

// IsMember reports whether the member to knows id as a member.
func (c *Client) IsMember(ctx context.Context, to, id peer.ID) (bool, error) {
	return call[peer.ID, bool](ctx, c, to, serviceCluster, "IsMember", id)
}

// Whereabouts returns the addresses at which the member to currently reaches id.
func (c *Client) Whereabouts(ctx context.Context, to, id peer.ID) (api.Member, error) {
	return call[peer.ID, api.Member](ctx, c, to, serviceCluster, "Whereabouts", id)
}

// Join forwards a join request to the leader.
func (c *Client) Join(ctx context.Context, to peer.ID, in api.JoinRequest) (api.JoinReply, error) {
	return call[api.JoinRequest, api.JoinReply](ctx, c, to, serviceCluster, "Join", in)
}

// AskToJoin sends this peer's join request to any member.
func (c *Client) AskToJoin(ctx context.Context, to peer.ID, in api.JoinRequest) (api.JoinReply, error) {
	return call[api.JoinRequest, api.JoinReply](ctx, c, to, serviceJoiner, "Join", in)
}

// Standing returns this peer's membership status according to a member.
func (c *Client) Standing(ctx context.Context, to peer.ID) (api.Standing, error) {
	return call[Nothing, api.Standing](ctx, c, to, serviceJoiner, "Standing", Nothing{})
}

// Status returns a peer's status of a pin.
func (c *Client) Status(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error) {
	return call[api.Cid, api.PinInfo](ctx, c, to, serviceTracker, "Status", in)
}

// StatusAll streams a peer's pin statuses, ordered by CID bytes.
func (c *Client) StatusAll(ctx context.Context, to peer.ID, in api.StatusQuery) iter.Seq2[api.PinInfo, error] {
	return frames(ctx, c, to, serviceTracker, "StatusEach", in, idleTimeout,
		legacyStream[api.StatusQuery, api.PinInfo](ctx, c, to, serviceTracker, "StatusAll", in))
}

// Recover makes a peer retry a failed pin now.
func (c *Client) Recover(ctx context.Context, to peer.ID, in api.Cid) (api.PinInfo, error) {
	return call[api.Cid, api.PinInfo](ctx, c, to, serviceTracker, "Recover", in)
}

// RecoverAll makes a peer retry all failed pins now.
func (c *Client) RecoverAll(ctx context.Context, to peer.ID) iter.Seq2[api.PinInfo, error] {
	return frames(ctx, c, to, serviceTracker, "RecoverEach", Nothing{}, longIdleTimeout,
		legacyStream[Nothing, api.PinInfo](ctx, c, to, serviceTracker, "RecoverAll", Nothing{}))
}

// Below streams a peer's indirectly pinned blocks. The first release returns CodeUnsupported.
func (c *Client) Below(ctx context.Context, to peer.ID, in api.BelowQuery) iter.Seq2[api.Below, error] {
	return frames(ctx, c, to, serviceTracker, "Below", in, longIdleTimeout, func(yield func(api.Below, error) bool) {
		yield(api.Below{}, api.Errorf(api.CodeUnsupported, "peer %s runs an older version that cannot list indirect pins", to))
	})
}

// Report sends a report to the leader and returns the leader's view.
func (c *Client) Report(ctx context.Context, to peer.ID, in api.PeerReport) (api.Digest, error) {
	return call[api.PeerReport, api.Digest](ctx, c, to, serviceMonitor, "Report", in)
}

// RepoStat returns the size of a peer's IPFS repository.
func (c *Client) RepoStat(ctx context.Context, to peer.ID) (api.RepoStat, error) {
	return call[Nothing, api.RepoStat](ctx, c, to, serviceNode, "RepoStat", Nothing{})
}

// ConnectedNodes returns the IPFS nodes that a peer's node is connected to.
func (c *Client) ConnectedNodes(ctx context.Context, to peer.ID) ([]peer.ID, error) {
	return call[Nothing, []peer.ID](ctx, c, to, serviceNode, "Connected", Nothing{})
}

// Blocks streams blocks from a peer's local store. The caller must verify them against their CIDs.
func (c *Client) Blocks(ctx context.Context, to peer.ID, in []api.Cid) iter.Seq2[api.Block, error] {
	return frames(ctx, c, to, serviceNode, "GetBlocks", in, idleTimeout, func(yield func(api.Block, error) bool) {
		yield(api.Block{}, api.Errorf(api.CodeUnsupported, "peer %s runs an older version that cannot serve blocks", to))
	})
}

// CollectGarbage runs GC on a peer and calls removed for each block. The peer sends keep-alives, so
// only ctx limits the duration. A peer of the first release reports the blocks at the end.
func (c *Client) CollectGarbage(ctx context.Context, to peer.ID, removed func(api.RepoGCKey)) error {
	err := receive(ctx, c, to, serviceNode, "CollectGarbage", Nothing{}, longIdleTimeout, func(f Frame[api.RepoGCKey]) bool {
		for _, key := range f.Items {
			removed(key)
		}
		return true
	})
	if !errors.Is(err, errUnknownMethod) {
		return err
	}
	var reply Reply[api.RepoGC]
	if err := c.transport.Call(ctx, to, serviceNode, "RepoGC", Nothing{}, &reply); err != nil {
		return err
	}
	for _, key := range reply.Value.Keys {
		removed(key)
	}
	if reply.Err != nil {
		return reply.Err
	}
	return nil
}

// DrainWarnings lists what a drain would leave behind on a peer's IPFS node.
func (c *Client) DrainWarnings(ctx context.Context, to peer.ID) ([]string, error) {
	return call[Nothing, []string](ctx, c, to, serviceNode, "DrainWarnings", Nothing{})
}

// CopiesClient holds the Client methods for repair, maintenance, policy, rebalance, scrub and
// storage proofs. A peer of the first release returns CodeUnsupported for them.
type CopiesClient struct{ c *Client }

// Repair returns the leader's repair status.
func (c CopiesClient) Repair(ctx context.Context, to peer.ID) (api.Repair, error) {
	return call[Nothing, api.Repair](ctx, c.c, to, serviceCluster, "Repair", Nothing{})
}

// Maintain lists, starts or ends maintenance windows on the leader.
func (c CopiesClient) Maintain(ctx context.Context, to peer.ID, in api.MaintenanceRequest) ([]api.Maintenance, error) {
	return call[api.MaintenanceRequest, []api.Maintenance](ctx, c.c, to, serviceCluster, "Maintain", in)
}

// Policy reports, starts or cancels applying the default options to existing pins.
func (c CopiesClient) Policy(ctx context.Context, to peer.ID, in api.PolicyRequest) (api.PolicyChange, error) {
	return call[api.PolicyRequest, api.PolicyChange](ctx, c.c, to, serviceCluster, "Policy", in)
}

// Rebalance reports, starts or cancels a rebalance on the leader.
func (c CopiesClient) Rebalance(ctx context.Context, to peer.ID, in api.RebalanceRequest) (api.Rebalance, error) {
	return call[api.RebalanceRequest, api.Rebalance](ctx, c.c, to, serviceCluster, "Rebalance", in)
}

// Scrub reports, starts or pauses a peer's scrub.
func (c CopiesClient) Scrub(ctx context.Context, to peer.ID, in api.ScrubRequest) (api.Scrub, error) {
	return call[api.ScrubRequest, api.Scrub](ctx, c.c, to, serviceTracker, "Scrub", in)
}

// Prove sends a storage challenge to a peer.
func (c CopiesClient) Prove(ctx context.Context, to peer.ID, in api.Challenge) (api.ChallengeAnswer, error) {
	return call[api.Challenge, api.ChallengeAnswer](ctx, c.c, to, serviceTracker, "Prove", in)
}
