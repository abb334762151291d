package ops

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
)

// GCRun is the last GC of a peer.
type GCRun struct {
	Number  uint64 // runs since the peer started
	Outcome api.GCOutcome
}

// LastGC is sent by the peer that coordinates a GC, before and after each member's turn.
var LastGC = operation.Op[operation.None, GCRun]{
	Name: "GC.Last", AnyPeer: true, ReadOnly: true, Roles: operation.Members, Scope: api.ScopeAdmin,
	Summary: "Runs on any member: returns what its last GC freed and kept.",
}
