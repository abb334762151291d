package muxer

import (
	"net"
	"runtime/debug"

	"github.com/libp2p/go-libp2p/core/network"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// NewBounded is like New, but the receive windows of all streams together grow by at most 1/32 of the memory
// limit. Each can grow to 16 MiB, which fills if its reader is slow. libp2p's own limits follow the machine's
// memory, and lowering them would also refuse new streams.
func NewBounded() network.Multiplexer {
	transport, limit := New(), debug.SetMemoryLimit(-1) // -1 only reads the limit
	transport.InitialStreamWindowSize = initialWindow(limit)
	return bounded{transport, share.NewBytes("memory for stream windows", limit/32)}
}

// initialWindow returns the first receive window of a stream: 1 MiB if the memory limit is at least 2 GiB, and
// never less than yamux's 256 KiB.
//
// When go-yamux v5.1.0 doubles a window, it omits from its update the credit for the bytes just read. However
// large the window gets, a sender therefore has only half of the first one to send while an update travels, and
// then waits.
func initialWindow(memoryLimit int64) uint32 {
	return uint32(min(max(memoryLimit/2048, 256<<10), 1<<20))
}

type bounded struct {
	network.Multiplexer
	windows *share.Pool
}

func (b bounded) NewConn(c net.Conn, isServer bool, scope network.PeerScope) (network.MuxedConn, error) {
	if scope != nil {
		scope = connScope{scope, b.windows}
	}
	return b.Multiplexer.NewConn(c, isServer, scope)
}

type connScope struct {
	network.PeerScope
	windows *share.Pool
}

// BeginSpan is called for each stream.
func (s connScope) BeginSpan() (network.ResourceScopeSpan, error) {
	span, err := s.PeerScope.BeginSpan()
	if err != nil {
		return nil, err
	}
	return streamSpan{span, s.windows.Lease(share.Anonymous)}, nil
}

type streamSpan struct {
	network.ResourceScopeSpan
	growth *share.Lease
}

// ReserveMemory is called with the highest priority for the initial window. After an error for more, the
// stream keeps the window that it has.
func (s streamSpan) ReserveMemory(size int, priority uint8) error {
	err := s.ResourceScopeSpan.ReserveMemory(size, priority)
	if err == nil && priority < network.ReservationPriorityAlways {
		if err = s.growth.Grow(int64(size)); err != nil {
			s.ReleaseMemory(size)
		}
	}
	return err
}

func (s streamSpan) Done() {
	s.growth.Close()
	s.ResourceScopeSpan.Done()
}
