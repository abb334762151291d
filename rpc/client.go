package rpc

import (
	"context"
	"errors"
	"iter"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/replica/affinity"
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

// Bulk forwards a batch of pin and unpin requests to the leader, and returns their results.
func (c *Client) Bulk(ctx context.Context, to peer.ID, in []api.BulkLine) ([]api.BulkResult, error) {
	return call[[]api.BulkLine, []api.BulkResult](ctx, c, to, serviceCluster, "Bulk", in)
}

// Allocate asks the leader which peers should receive the blocks of content that is about to be added.
func (c *Client) Allocate(ctx context.Context, to peer.ID, in api.PinOptions) (api.Placement, error) {
	return call[allocateRequest, api.Placement](ctx, c, to, serviceCluster, "Allocate", allocateRequest{in, affinity.Of(ctx)})
}

// Decline tells the leader that this peer cannot store a pin allocated to it, so that the leader
// reallocates the pin.
func (c *Client) Decline(ctx context.Context, to peer.ID, in api.DeclineRequest) error {
	_, err := call[api.DeclineRequest, Nothing](ctx, c, to, serviceCluster, "Decline", in)
	return err
}

// ConfirmUnpins tells the leader that a mass unpin, which it refused as a possible accident, is
// intended. token comes from that refusal.
func (c *Client) ConfirmUnpins(ctx context.Context, to peer.ID, token string) (api.UnpinsConfirmed, error) {
	return call[string, api.UnpinsConfirmed](ctx, c, to, serviceCluster, "ConfirmUnpins", token)
}

// Manage forwards a change to namespaces, API tokens or the audit log to the leader.
func (c *Client) Manage(ctx context.Context, to peer.ID, in api.ManageRequest) (api.ManageResult, error) {
	return call[api.ManageRequest, api.ManageResult](ctx, c, to, serviceCluster, "Manage", in)
}

// ReadIndex asks the leader for a log index that covers every acknowledged write. A read is
// consistent once this peer has applied that index.
func (c *Client) ReadIndex(ctx context.Context, to peer.ID) (uint64, error) {
	return call[Nothing, uint64](ctx, c, to, serviceCluster, "ReadIndex", Nothing{})
}

// RemovePeer requests that the leader remove a member.
func (c *Client) RemovePeer(ctx context.Context, to peer.ID, in api.RemoveRequest) error {
	_, err := call[api.RemoveRequest, Nothing](ctx, c, to, serviceCluster, "RemovePeer", in)
	return err
}

// SetRole asks the leader to make a member a voter or a learner.
func (c *Client) SetRole(ctx context.Context, to peer.ID, in api.RoleRequest) error {
	_, err := call[api.RoleRequest, Nothing](ctx, c, to, serviceCluster, "SetRole", in)
	return err
}

// TransferLeadership requests that the leader hand leadership to next.
func (c *Client) TransferLeadership(ctx context.Context, to, next peer.ID) error {
	_, err := call[peer.ID, Nothing](ctx, c, to, serviceCluster, "TransferLeadership", next)
	return err
}

// Drain asks the leader to start, cancel or report on moving all pins off a peer.
func (c *Client) Drain(ctx context.Context, to peer.ID, in api.DrainRequest) (api.Drain, error) {
	return call[api.DrainRequest, api.Drain](ctx, c, to, serviceCluster, "Drain", in)
}

// CreateToken registers a join token with the leader.
func (c *Client) CreateToken(ctx context.Context, to peer.ID, in api.TokenRequest) error {
	_, err := call[api.TokenRequest, Nothing](ctx, c, to, serviceCluster, "CreateToken", in)
	return err
}

// PutMember asks the leader to update this peer's member record: its name, addresses and version.
func (c *Client) PutMember(ctx context.Context, to peer.ID, in api.Member) error {
	_, err := call[api.Member, Nothing](ctx, c, to, serviceCluster, "PutMember", in)
	return err
}

// ID returns a peer's identity.
func (c *Client) ID(ctx context.Context, to peer.ID) (api.ID, error) {
	return call[Nothing, api.ID](ctx, c, to, serviceCluster, "LocalID", Nothing{})
}

// IsMember asks a member (to) whether the peer id is a member of the cluster.
func (c *Client) IsMember(ctx context.Context, to, id peer.ID) (bool, error) {
	return call[peer.ID, bool](ctx, c, to, serviceCluster, "IsMember", id)
}

// Whereabouts asks a member (to) for the addresses of the member id. The result has none unless the
// two are connected.
func (c *Client) Whereabouts(ctx context.Context, to, id peer.ID) (api.Member, error) {
	return call[peer.ID, api.Member](ctx, c, to, serviceCluster, "Whereabouts", id)
}

// Join forwards another peer's request to join the cluster to the leader.
func (c *Client) Join(ctx context.Context, to peer.ID, in api.JoinRequest) (api.JoinReply, error) {
	return call[api.JoinRequest, api.JoinReply](ctx, c, to, serviceCluster, "Join", in)
}

// AskToJoin sends this peer's join request to any member.
func (c *Client) AskToJoin(ctx context.Context, to peer.ID, in api.JoinRequest) (api.JoinReply, error) {
	return call[api.JoinRequest, api.JoinReply](ctx, c, to, serviceJoiner, "Join", in)
}

// Standing asks a member whether this peer is still a member. Non-members may call it too.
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

// RecoverAll makes a peer retry all its failed pins now, and streams their statuses.
func (c *Client) RecoverAll(ctx context.Context, to peer.ID) iter.Seq2[api.PinInfo, error] {
	return frames(ctx, c, to, serviceTracker, "RecoverEach", Nothing{}, longIdleTimeout,
		legacyStream[Nothing, api.PinInfo](ctx, c, to, serviceTracker, "RecoverAll", Nothing{}))
}

// Below streams the blocks that a peer keeps because they are linked below one of its pins
// (indirect pins). A peer of the first release returns CodeUnsupported.
func (c *Client) Below(ctx context.Context, to peer.ID, in api.BelowQuery) iter.Seq2[api.Below, error] {
	return frames(ctx, c, to, serviceTracker, "Below", in, longIdleTimeout, func(yield func(api.Below, error) bool) {
		yield(api.Below{}, api.Errorf(api.CodeUnsupported, "peer %s runs an older version that cannot list indirect pins", to))
	})
}

// Report sends this peer's periodic status report to the leader, and returns the leader's view of all
// peers.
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

// DrainWarnings asks a peer what would be lost with its IPFS node after its cluster pins are moved
// away: the node's own pins and IPNS keys.
func (c *Client) DrainWarnings(ctx context.Context, to peer.ID) ([]string, error) {
	return call[Nothing, []string](ctx, c, to, serviceNode, "DrainWarnings", Nothing{})
}

// CopiesClient holds the Client methods for repair, maintenance, policy, rebalance, scrub and
// storage proofs. A peer of the first release returns CodeUnsupported for them.
type CopiesClient struct{ c *Client }

// Repair returns the leader's progress in replacing lost replicas and moving others.
func (c CopiesClient) Repair(ctx context.Context, to peer.ID) (api.Repair, error) {
	return call[Nothing, api.Repair](ctx, c.c, to, serviceCluster, "Repair", Nothing{})
}

// Maintain asks the leader to list, start or end maintenance windows, during which a peer's pins
// are not moved away.
func (c CopiesClient) Maintain(ctx context.Context, to peer.ID, in api.MaintenanceRequest) ([]api.Maintenance, error) {
	return call[api.MaintenanceRequest, []api.Maintenance](ctx, c.c, to, serviceCluster, "Maintain", in)
}

// Policy asks the leader to preview, start, cancel or report on applying the current default pin
// options to existing pins.
func (c CopiesClient) Policy(ctx context.Context, to peer.ID, in api.PolicyRequest) (api.PolicyChange, error) {
	return call[api.PolicyRequest, api.PolicyChange](ctx, c.c, to, serviceCluster, "Policy", in)
}

// Rebalance asks the leader to plan, start, cancel or report on moving pins from fuller to emptier peers.
func (c CopiesClient) Rebalance(ctx context.Context, to peer.ID, in api.RebalanceRequest) (api.Rebalance, error) {
	return call[api.RebalanceRequest, api.Rebalance](ctx, c.c, to, serviceCluster, "Rebalance", in)
}

// Scrub starts, pauses or reports on a peer's scrub, which reads its blocks to find corruption.
func (c CopiesClient) Scrub(ctx context.Context, to peer.ID, in api.ScrubRequest) (api.Scrub, error) {
	return call[api.ScrubRequest, api.Scrub](ctx, c.c, to, serviceTracker, "Scrub", in)
}

// Prove asks a peer to prove that it stores a pin, by signing a hash of blocks that the challenge's
// nonce selects.
func (c CopiesClient) Prove(ctx context.Context, to peer.ID, in api.Challenge) (api.ChallengeAnswer, error) {
	return call[api.Challenge, api.ChallengeAnswer](ctx, c.c, to, serviceTracker, "Prove", in)
}
