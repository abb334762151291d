package ops

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation"
	"github.com/holdfast-ipfs/holdfast/internal/operation/param"
)

// WorkersRequest selects the peers whose workers are listed. The zero value selects all.
type WorkersRequest struct {
	Peer  peer.ID
	Local bool
}

// Workers is for administrators only, because an error can name the pins of any namespace.
var Workers = operation.Op[WorkersRequest, []api.PeerWorkers]{
	Method: "GET", Path: "/workers", Scope: api.ScopeAdmin, Strict: true, NoStore: true,
	Summary: "Lists the background workers of each peer, with their last success and last error. It needs no leader. " +
		"A peer that does not answer is listed with `error`, unless it is the only one asked for.",
	Errors: []api.Code{api.CodeNotFound, api.CodeUnsupported},
	Params: param.List[WorkersRequest]{
		param.Query("peer", param.Peer, func(r *WorkersRequest) *peer.ID { return &r.Peer }, "ID of the only peer to list; default: all peers"),
		param.Query("local", param.Bool, func(r *WorkersRequest) *bool { return &r.Local }, "list only the peer that receives the request"),
	},
	Validate: func(r WorkersRequest) error {
		if r.Local && r.Peer != "" {
			return api.Errorf(api.CodeInvalid, "peer and local each select one peer; give only one of them")
		}
		return nil
	},
	Sample: sampleWorkers(),
}

func sampleWorkers() []api.PeerWorkers {
	id, _ := api.DecodePeer("12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN") // it is valid
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	return []api.PeerWorkers{{Peer: id, PeerName: "a", Time: now, Workers: []api.Worker{
		{Name: "backups", State: api.WorkerFailing, Successes: 6, Failures: 1, LastSuccess: now.Add(-time.Hour), LastFailure: now,
			LastError: "mkdir /backups: permission denied"},
		{Name: "expiry", LeaderOnly: true, State: api.WorkerRunning, Successes: 4320, LastSuccess: now},
	}}}
}
