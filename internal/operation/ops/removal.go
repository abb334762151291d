package ops

import (
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// RemovalWarnings lists what only one peer has.
var RemovalWarnings = operation.Op[peer.ID, []string]{
	Method: "GET", Path: "/peers/{peer}/removal-warnings", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Describes what would leave the cluster with a peer: its node's IPNS keys, MFS tree and own pins, its unfinished uploads, " +
		"and the only scheduled backups. If the peer cannot be asked, a warning says so. It needs no leader.",
	Errors: []api.Code{api.CodeNotFound},
	Params: byPeer,
	Sample: []string{"no other peer is known to make backups of the pinset; set backup.folder on another peer"},
}
