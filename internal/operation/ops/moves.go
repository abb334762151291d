package ops

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// Drain reports, starts or cancels the drain of a member.
var Drain = operation.Op[api.DrainRequest, api.Drain]{
	Method: "GET", Path: "/peers/{peer}/drain", Scope: api.ScopeAdmin,
	Summary: "Shows the progress of a drain, which moves a peer's pins to other peers so that it can be removed.",
	Errors:  route.TargetErrors,
	Name:    "Cluster.Drain", Roles: operation.Members,
	Params: param.List[api.DrainRequest]{param.Path("peer", param.Peer, func(r *api.DrainRequest) *peer.ID { return &r.Peer })},
	Variants: []operation.Variant[api.DrainRequest]{{
		Flag:   func(r *api.DrainRequest) *bool { return &r.Begin },
		Method: "POST", Path: "/peers/{peer}/drain",
		Summary: "Starts draining a peer and returns the progress.",
		Errors:  route.WithCodes(route.TargetErrors, api.CodeUnsupported),
	}, {
		Flag:   func(r *api.DrainRequest) *bool { return &r.Cancel },
		Method: "DELETE", Path: "/peers/{peer}/drain",
		Summary: "Cancels a drain. The peer keeps the pins that it still has.",
		Errors:  route.WithCodes(route.TargetErrors, api.CodeUnsupported),
	}},
	Validate: func(r api.DrainRequest) error {
		if r.Begin && r.Cancel {
			return api.Errorf(api.CodeInvalid, "cannot both begin and cancel a drain")
		}
		return nil
	},
}

// Repair reports on every kind of replica movement.
var Repair = operation.Op[operation.None, api.Repair]{
	Method: "GET", Path: "/repair", Scope: api.ScopeAdmin,
	Summary: "Shows repair progress: the pins waiting to move, how many have moved, the rate, and what is blocking moves.",
	Errors:  leaderReadErrors,
	Name:    "Cluster.Repair", Roles: operation.Members,
}

// Maintain lists, starts or ends maintenance windows.
var Maintain = operation.Op[api.MaintenanceRequest, []api.Maintenance]{
	Method: "GET", Path: "/maintenance", Scope: api.ScopeAdmin,
	Summary: "Lists the active maintenance windows and those that expired within the last day.",
	Errors:  leaderReadErrors,
	Name:    "Cluster.Maintain", Roles: operation.Members, Validate: api.MaintenanceRequest.Validate,
	Variants: []operation.Variant[api.MaintenanceRequest]{{
		Flag:   func(r *api.MaintenanceRequest) *bool { return &r.Begin },
		Method: "POST", Path: "/maintenance",
		Summary: "Starts or extends a maintenance window, during which no replicas are moved off the peer (or off any peer). " +
			"New pins are still allocated. Cluster-wide maintenance still repairs pins below their minimum replication.",
		Errors: route.WithCodes(route.TargetErrors, api.CodeUnsupported),
		Params: param.List[api.MaintenanceRequest]{
			maintenancePeer,
			param.Query("for", param.Duration, func(r *api.MaintenanceRequest) *time.Duration { return &r.For },
				"length of the window, such as `2h`, at most a week; default: `1h`"),
		},
	}, {
		Flag:   func(r *api.MaintenanceRequest) *bool { return &r.End },
		Method: "DELETE", Path: "/maintenance",
		Summary: "Ends a maintenance window.",
		Errors:  route.WithCodes(route.TargetErrors, api.CodeUnsupported),
		Params:  param.List[api.MaintenanceRequest]{maintenancePeer},
	}},
}

var maintenancePeer = param.Query("peer", param.Peer, func(r *api.MaintenanceRequest) *peer.ID { return &r.Peer },
	"ID of the peer; default: the entire cluster")

// Rebalance reports, plans, starts or cancels a rebalance.
var Rebalance = operation.Op[api.RebalanceRequest, api.Rebalance]{
	Method: "GET", Path: "/rebalance", Scope: api.ScopeAdmin,
	Summary: "Shows the utilization of the peers and the progress of a rebalance.",
	Errors:  leaderReadErrors,
	Name:    "Cluster.Rebalance", Roles: operation.Members,
	Variants: []operation.Variant[api.RebalanceRequest]{{
		Flag:   func(r *api.RebalanceRequest) *bool { return &r.Plan },
		Method: "GET", Path: "/rebalance/plan",
		Summary: "Shows what a rebalance would move and the resulting utilization, without changing anything.",
		Errors:  leaderReadErrors,
	}, {
		Flag:   func(r *api.RebalanceRequest) *bool { return &r.Begin },
		Method: "POST", Path: "/rebalance",
		Summary: "Starts moving pins from fuller peers to emptier ones, within the repair rate limit. " +
			"A peer keeps its copy until the new one is complete.",
		Errors: route.WithCodes(route.WriteErrors, api.CodeUnsupported),
	}, {
		Flag:   func(r *api.RebalanceRequest) *bool { return &r.Cancel },
		Method: "DELETE", Path: "/rebalance",
		Summary: "Cancels the rebalance. Pins that have moved stay where they are.",
		Errors:  route.WithCodes(route.WriteErrors, api.CodeUnsupported),
	}},
	Validate: func(r api.RebalanceRequest) error {
		if r.Plan && (r.Begin || r.Cancel) || r.Begin && r.Cancel {
			return api.Errorf(api.CodeInvalid, "only one of plan, begin and cancel can be requested at a time")
		}
		return nil
	},
}

// Policy reports, previews, starts or cancels applying the default options to existing pins.
var Policy = operation.Op[api.PolicyRequest, api.PolicyChange]{
	Method: "GET", Path: "/policy", Scope: api.ScopeAdmin,
	Summary: "Shows the default replication factors and placement constraints, and the progress of applying them to existing pins.",
	Errors:  leaderReadErrors,
	Name:    "Cluster.Policy", Roles: operation.Members, Validate: api.PolicyRequest.Validate,
	Variants: []operation.Variant[api.PolicyRequest]{{
		Flag:   func(r *api.PolicyRequest) *bool { return &r.Diff },
		Method: "GET", Path: "/policy/diff",
		Summary: "Shows what applying the defaults to existing pins would change, without changing anything.",
		Errors:  leaderReadErrors,
		Params:  policyParams,
	}, {
		Flag:   func(r *api.PolicyRequest) *bool { return &r.Begin },
		Method: "POST", Path: "/policy",
		Summary: "Starts applying the defaults to existing pins, within the repair rate limit. Explicitly set options are kept.",
		Errors:  route.WithCodes(route.WriteErrors, api.CodeUnsupported, api.CodeNotEnoughPeers),
		Params:  policyParams,
	}, {
		Flag:   func(r *api.PolicyRequest) *bool { return &r.Cancel },
		Method: "DELETE", Path: "/policy",
		Summary: "Stops applying the defaults. Pins that have changed stay as they are.",
		Errors:  route.WithCodes(route.WriteErrors, api.CodeUnsupported),
	}},
}

var policyParams = param.List[api.PolicyRequest]{
	param.Query("from-min", param.Integer, func(r *api.PolicyRequest) *int { return &r.FromMin },
		"with `from-max`, also change pins that have exactly these replication factors, "+
			"even if they were set explicitly; default: only pins that inherited theirs").
		Check(api.PolicyRequest.Validate),
	param.Query("from-max", param.Integer, func(r *api.PolicyRequest) *int { return &r.FromMax },
		"maximum replication factor to match; requires `from-min`"),
}
