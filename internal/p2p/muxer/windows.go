package muxer

import (
	"math/bits"
	"net"
	"runtime/debug"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/pbnjay/memory"

	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// NewBounded is like New, but the receive windows of its streams together grow by at most 1/32 of the memory
// limit. Each can reach between 8 and 16 MiB, which fills if its reader is slow. libp2p's own limits follow the machine's
// memory, and lowering them would also refuse new streams.
func NewBounded() network.Multiplexer {
	return newBounded(initialWindow(usableMemory()), debug.SetMemoryLimit(-1)/32) // -1 only reads the limit
}

func newBounded(initial uint32, growth int64) bounded {
	transport := New()
	transport.InitialStreamWindowSize = initial
	transport.MaxStreamWindowSize = largestWindow(initial, transport.MaxStreamWindowSize)
	return bounded{transport, share.NewBytes("memory for stream windows", growth)}
}

// initialWindow returns the first receive window of a stream: 1 MiB if the memory limit is at least 2 GiB, and
// never less than yamux's 256 KiB.
//
// When go-yamux v5.1.0 doubles a window, it omits from its update the credit for the bytes just read. However
// large the window gets, a sender therefore has only half of the first one to send while an update travels, and
// then waits.
func initialWindow(memoryLimit int64) uint32 {
	return uint32(min(max(memoryLimit/2048, Reservation), 1<<20))
}

// largestWindow returns the size that doubling the initial window reaches without exceeding the limit.
//
// The credit that yamux omits can add up to the entire previous window, and it sends an update only once half of
// the new one is free. After a step that is less than a doubling, both ends would wait for each other for good.
func largestWindow(initial, limit uint32) uint32 {
	return initial << (bits.Len32(limit/initial) - 1)
}

// Reservation is the memory in bytes that yamux reserves for a new stream, whatever its window.
const Reservation = 256 << 10

func usableMemory() int64 { return min(debug.SetMemoryLimit(-1), int64(memory.TotalMemory())) }

// MaxBlocked returns how many of the wanted streams may fill their first windows, which no budget counts. Together they
// then hold at most their reservations, or five eighths of the memory.
func MaxBlocked(wanted int) int { return maxBlocked(wanted, usableMemory()) }

func maxBlocked(wanted int, memoryLimit int64) int {
	return int(min(int64(wanted), max(int64(wanted)*Reservation, memoryLimit/8*5)/int64(initialWindow(memoryLimit))))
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
