package ops

import (
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// ID describes a peer.
var ID = operation.Op[operation.None, api.ID]{
	Method: "GET", Path: "/id", Scope: route.AnyCredential, Freshness: operation.Lookup,
	Summary: "Describes this peer. A token without the `metrics` scope gets only its identity and version.",
}

// Version returns a peer's version.
var Version = operation.Op[operation.None, api.Version]{
	Method: "GET", Path: "/version", Scope: route.AnyCredential,
	Summary: "Returns this peer's version.",
}

// Peers lists the members.
var Peers = operation.List[operation.None, api.ID]{
	Method: "GET", Path: "/peers", Scope: api.ScopeAdmin, Freshness: operation.Lookup,
	Summary: "Lists the peers. A peer that does not respond has an `error`.",
}

// RemovePeer removes a member.
var RemovePeer = operation.Op[api.RemoveRequest, operation.None]{
	Method: "DELETE", Path: "/peers/{peer}", Scope: api.ScopeAdmin,
	Summary: "Removes a peer from the cluster and reallocates its pins.",
	Errors:  route.TargetErrors,
	Retry:   operation.Removal,
	Params: param.List[api.RemoveRequest]{
		param.Path("peer", param.Peer, func(r *api.RemoveRequest) *peer.ID { return &r.Peer }),
		param.Query("force", param.Bool, func(r *api.RemoveRequest) *bool { return &r.Force },
			"remove it even if pins would be lost or the remaining voters are not a quorum"),
	},
}

var byPeer = param.List[peer.ID]{param.Path("peer", param.Peer, param.Whole)}

// Promote requests api.RoleVoter.
var Promote = operation.Op[peer.ID, operation.None]{
	Method: "POST", Path: "/peers/{peer}/promote", Scope: api.ScopeAdmin,
	Summary: "Requests that a peer be a Raft voter.",
	Errors:  route.TargetErrors,
	Params:  byPeer,
}

// Demote requests api.RoleLearner.
var Demote = operation.Op[peer.ID, operation.None]{
	Method: "POST", Path: "/peers/{peer}/demote", Scope: api.ScopeAdmin,
	Summary: "Requests that a peer be a learner, which never votes.",
	Errors:  route.TargetErrors,
	Params:  byPeer,
}

// AutoRole requests api.RoleAuto.
var AutoRole = operation.Op[peer.ID, operation.None]{
	Method: "POST", Path: "/peers/{peer}/auto", Scope: api.ScopeAdmin,
	Summary: "Lets the leader decide whether a peer votes.",
	Errors:  route.TargetErrors,
	Params:  byPeer,
}

// TransferLeadership makes a voter the leader.
var TransferLeadership = operation.Op[peer.ID, operation.None]{
	Method: "POST", Path: "/peers/{peer}/lead", Scope: api.ScopeAdmin,
	Summary: "Transfers leadership to a voter.",
	Errors:  route.TargetErrors,
	Params:  byPeer,
}
