package ops

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

var scrubErrors = []api.Code{api.CodeNotFound, api.CodeUnsupported}

// Scrub reports, starts or pauses the verification of stored blocks.
var Scrub = operation.Op[api.ScrubRequest, []api.Scrub]{
	Method: "GET", Path: "/scrub", Scope: api.ScopeAdmin,
	Summary:  "Shows scrub progress. A scrub verifies every pinned block and refetches corrupt or missing ones from other peers.",
	Errors:   scrubErrors,
	Validate: api.ScrubRequest.Validate,
	Params: param.List[api.ScrubRequest]{
		param.Query("peer", param.Peer, func(r *api.ScrubRequest) *peer.ID { return &r.Peer },
			"ID of the only peer to apply this to; default: all peers"),
	},
	Variants: []operation.Variant[api.ScrubRequest]{{
		Flag:   func(r *api.ScrubRequest) *bool { return &r.Start },
		Method: "POST", Path: "/scrub",
		Summary: "Starts a scrub now, limited by `scrub.bytes_per_second`, or resumes a paused one.",
		Errors:  scrubErrors,
	}, {
		Flag:   func(r *api.ScrubRequest) *bool { return &r.Pause },
		Method: "POST", Path: "/scrub/pause",
		Summary: "Pauses scrubbing. It resumes automatically when the pause ends.",
		Errors:  scrubErrors,
		Params: param.List[api.ScrubRequest]{
			param.Query("for", param.Duration, func(r *api.ScrubRequest) *time.Duration { return &r.For },
				"length of the pause, such as `2h`, at most `720h`; default: `24h`"),
		},
	}},
}

// Prove collects storage proofs.
var Prove = operation.Op[api.Challenge, api.Proof]{
	Method: "GET", Path: "/pins/{cid}/proof", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.Refreshed,
	Summary: "Challenges the holders of a pin and returns their signed storage proofs with the sampled blocks. " +
		"Verify the result offline with `cluster-ctl proof verify`.",
	Errors: []api.Code{api.CodeNotFound, api.CodeGone, api.CodeUnavailable},
	Params: param.List[api.Challenge]{
		param.Path("cid", param.Cid, func(r *api.Challenge) *api.Cid { return &r.Cid }),
		param.Query("nonce", param.Text, func(r *api.Challenge) *string { return &r.Nonce },
			"unpredictable string of 8 to 256 bytes that selects the blocks; default: random"),
	},
}

// Usage adds up the sizes of pins.
var Usage = operation.Op[api.PinFilter, api.Usage]{
	Method: "GET", Path: "/usage", Scope: api.ScopeRead, Reach: route.AnyNamespace, Freshness: operation.ReadPoint,
	Summary: "Shows the size of the pinned content, in total and per peer. Without a filter the result is cheap and a few seconds old; " +
		"with one, the peers are queried for each pin.",
	Example: "name-prefix=backups/",
	Params:  param.List[api.PinFilter]{pinFilter},
}

// RepoGCRequest is the request of RepoGC.
type RepoGCRequest struct{ Local, Progress bool }

// RepoGC collects garbage.
var RepoGC = operation.Op[RepoGCRequest, api.GlobalRepoGC]{
	Method: "POST", Path: "/ipfs/gc", Scope: api.ScopeAdmin,
	Summary: "Runs garbage collection on the IPFS nodes, one at a time. If the client disconnects, the run stops.",
	Params: param.List[RepoGCRequest]{
		local(func(r *RepoGCRequest) *bool { return &r.Local }),
		param.Query("progress", param.Bool, func(r *RepoGCRequest) *bool { return &r.Progress },
			"stream progress: first the waiting peers, then the current peer's progress every "+
				"second").Ignorable(),
	},
}

// NodePins lists the pins that the cluster did not create.
var NodePins = operation.List[operation.None, api.NodePin]{
	Method: "GET", Path: "/ipfs/pins", Scope: api.ScopeAdmin,
	Summary: "Lists the pre-existing pins of this peer's IPFS node: " +
		"those that the cluster did not create, such as the pins of a repository taken over from Kubo.",
}

// RemoveNodePin removes one of NodePins.
var RemoveNodePin = operation.Op[api.Cid, operation.None]{
	Method: "DELETE", Path: "/ipfs/pins/{cid}", Scope: api.ScopeAdmin,
	Summary: "Removes a pre-existing pin from this peer's IPFS node. Content in the cluster's pinset is not affected.",
	Errors:  []api.Code{api.CodeNotFound},
	Params:  param.List[api.Cid]{param.Path("cid", param.Cid, param.Whole)},
}

// HandOver removes those of NodePins that the cluster covers.
var HandOver = operation.Op[operation.None, api.Handover]{
	Method: "POST", Path: "/ipfs/pins/handover", Scope: api.ScopeAdmin,
	Summary: "Removes the pre-existing pins that the cluster now covers, " +
		"either on this peer or with enough complete copies on other peers.",
	Errors: []api.Code{api.CodeNoLeader},
}
