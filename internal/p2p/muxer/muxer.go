package muxer

import (
	"time"

	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
)

// ID is the multiplexer's protocol ID.
const ID = yamux.ID

// writeTimeout is how long a write or ping may stall before the connection is closed. An overloaded
// machine can exceed the default of 10 s, which may start counting up to 5 s before the write. A
// dead connection lasts up to a minute, but reports, Raft and requests have their own timeouts.
const writeTimeout = 30 * time.Second

// New returns libp2p's default multiplexer with a longer write timeout.
func New() *yamux.Transport {
	transport := *yamux.DefaultTransport
	transport.ConnectionWriteTimeout = writeTimeout
	return &transport
}
