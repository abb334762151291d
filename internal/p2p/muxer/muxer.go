package muxer

import (
	"time"

	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
)

// ID names the protocol.
const ID = yamux.ID

// patience is how long the other end may take nothing, or leave a ping unanswered, until
// the connection is closed with all its streams. The 10 s that are usual count from up to
// 5 s before a write, and a machine that is full of work leaves a process without a turn
// for longer. Who is gone for good is noticed that much later, after a minute at most; but
// reports, raft and requests have times of their own.
const patience = 30 * time.Second

// New returns libp2p's usual muxer, with that patience.
func New() *yamux.Transport {
	patient := *yamux.DefaultTransport
	patient.ConnectionWriteTimeout = patience
	return &patient
}
