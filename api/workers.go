package api

import (
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// WorkerState is what a background worker is doing.
type WorkerState string

// The states of a worker.
const (
	WorkerWaiting WorkerState = "waiting" // the IPFS node, which it needs, is not ready
	WorkerRunning WorkerState = "running" // its last round, if any, succeeded
	WorkerFailing WorkerState = "failing" // its last round failed, and it will try again
	WorkerStopped WorkerState = "stopped" // its peer is no longer the leader, or is shutting down
)

// Worker describes a background worker of one peer, since that peer started. The names of the
// workers may change between releases.
type Worker struct {
	Name        string      `json:"name"`
	LeaderOnly  bool        `json:"leader_only"`
	State       WorkerState `json:"state"`
	Successes   uint64      `json:"successes"` // rounds that succeeded
	Failures    uint64      `json:"failures"`  // rounds that failed
	LastSuccess time.Time   `json:"last_success,omitzero"`
	LastFailure time.Time   `json:"last_failure,omitzero"`
	LastError   string      `json:"last_error,omitempty"` // kept after later successes
}

// PeerWorkers lists the background workers of one peer, or says why they are unknown.
type PeerWorkers struct {
	Peer     peer.ID   `json:"peer"`
	PeerName string    `json:"peername"`
	Time     time.Time `json:"time,omitzero"` // of the reply, by the clock that dates the workers' rounds
	Workers  []Worker  `json:"workers"`
	Error    string    `json:"error,omitempty"`
}
