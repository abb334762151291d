package ops

import (
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

const diskExample = "peer=12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN&path=/mnt/b/holdfast"

var (
	diskErrors = []api.Code{api.CodeNotFound, api.CodeConflict, api.CodeUnavailable, api.CodeUnsupported}
	diskPath   = param.Query("path", param.Text, func(r *api.DiskRequest) *string { return &r.Path },
		"directory of the disk, as `GET /disks` lists it (required)")
)

// Disks lists the directories in which peers store blocks, retires one or takes one into use.
var Disks = operation.Op[api.DiskRequest, []api.PeerDisks]{
	Method: "GET", Path: "/disks", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Lists the disks of each peer, with their state and fill. It needs no leader. " +
		"A peer that does not answer is listed with `error`, unless it is the only one asked for.",
	Errors: []api.Code{api.CodeNotFound, api.CodeUnsupported},
	Validate: func(r api.DiskRequest) error {
		if (r.Retire || r.Use) && r.Peer == "" { // behind a load balancer any peer may get the request
			return api.Errorf(api.CodeInvalid, "the peer of the disk is missing; 'cluster-ctl disks ls' lists the peers")
		}
		return r.Validate()
	},
	Params: param.List[api.DiskRequest]{
		param.Query("peer", param.Peer, func(r *api.DiskRequest) *peer.ID { return &r.Peer },
			"ID of the peer, required for a change; default for a list: all peers"),
	},
	Sample: sampleDisks(),
	Variants: []operation.Variant[api.DiskRequest]{{
		Flag:   func(r *api.DiskRequest) *bool { return &r.Retire },
		Method: "POST", Path: "/disks/retire",
		Summary: "Starts to move the blocks of a disk to the peer's other disks, and lists that peer's disks. " +
			"The disk can be taken out once its state is `retired`.",
		Example: diskExample,
		Errors:  append([]api.Code{api.CodeNoSpace}, diskErrors...),
		Params: param.List[api.DiskRequest]{diskPath,
			param.Query("force", param.Bool, func(r *api.DiskRequest) *bool { return &r.Force },
				"stop using the disk at once, and fetch its blocks from other peers"),
		},
	}, {
		Flag:   func(r *api.DiskRequest) *bool { return &r.Use },
		Method: "POST", Path: "/disks/use",
		Summary: "Takes a replaced or retired disk into use, or cancels its retirement, and lists that peer's disks.",
		Example: diskExample,
		Errors:  diskErrors,
		Params:  param.List[api.DiskRequest]{diskPath},
	}},
}

func sampleDisks() []api.PeerDisks {
	of := sampleWorkers()[0]
	return []api.PeerDisks{{Peer: of.Peer, PeerName: of.PeerName, Disks: []api.Disk{
		{Path: "/var/lib/holdfast/ipfs/pebbleds-packs", Repository: true, State: api.DiskOK, FreeBytes: 200e9, TotalBytes: 250e9},
		{Path: "/mnt/a/holdfast", State: api.DiskOK, PackBytes: 3e12, FreeBytes: 5e12, TotalBytes: 8e12},
		{Path: "/mnt/b/holdfast", State: api.DiskFailed, Detail: "it did not respond within 15s"},
	}}}
}
