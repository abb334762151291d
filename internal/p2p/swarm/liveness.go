package swarm

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/singleflight"

	"github.com/holdfast-ipfs/holdfast/api"
)

// silenceLimit is how long a member may send nothing after a ping before it counts as unresponsive.
// It exceeds addressInterval, at which a member that transfers blocks sends pings of its own.
const silenceLimit = 3 * time.Second

// States of a member in signs.
const (
	heard  int32 = iota // it has sent something since the last ping
	noted               // and heardAgain has reported that
	pinged              // it has sent nothing since the last ping
	silent              // and silenceLimit has passed
)

// signs records whether the members that were pinged have sent anything since. The zero value is
// ready to use.
type signs struct {
	states sync.Map // peer.ID to *atomic.Int32
	loss   lossMeter
}

// hear records that data has arrived from a peer.
func (s *signs) hear(id peer.ID) {
	if state, ok := s.states.Load(id); ok {
		state.(*atomic.Int32).Store(heard)
	}
}

// heardAgain reports whether data has arrived from a peer since the last call. It knows only peers that were pinged.
func (s *signs) heardAgain(id peer.ID) bool {
	state, ok := s.states.Load(id)
	return ok && state.(*atomic.Int32).CompareAndSwap(heard, noted)
}

// liveness detects members that are frozen or cut off. Their connections stay open for up to a
// minute. Any data counts as an answer, because on a slow link a ping waits behind the blocks.
type liveness struct {
	signs  *signs
	ping   func(context.Context, peer.ID) error
	probes singleflight.Group
}

// Unresponsive reports whether a member has sent nothing since a ping that timed out.
func (l *liveness) Unresponsive(id peer.ID) bool {
	state, ok := l.signs.states.Load(id)
	return ok && state.(*atomic.Int32).Load() == silent
}

// Probe returns an error if a member cannot be dialed, or sends nothing within silenceLimit. It
// fails at once while the member is Unresponsive. Concurrent calls share one ping.
func (l *liveness) Probe(ctx context.Context, id peer.ID) error {
	if l.Unresponsive(id) {
		return errSilent()
	}
	return l.check(ctx, id)
}

func errSilent() error {
	return api.Errorf(api.CodeUnavailable, "the peer has not answered a ping within %s", silenceLimit)
}

// check is Probe without regard to earlier results.
func (l *liveness) check(ctx context.Context, id peer.ID) error {
	select {
	case result := <-l.probes.DoChan(string(id), func() (any, error) { return nil, l.awaitSign(context.WithoutCancel(ctx), id) }):
		return result.Err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (l *liveness) awaitSign(ctx context.Context, id peer.ID) error {
	stored, _ := l.signs.states.LoadOrStore(id, new(atomic.Int32))
	state := stored.(*atomic.Int32)
	state.CompareAndSwap(heard, pinged)
	state.CompareAndSwap(noted, pinged)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answer := make(chan error, 1)
	go func() { answer <- l.ping(ctx, id) }() // not awaited: ending a stream blocks while the connection is full
	// Counting steps leaves out the time in which this process is suspended.
	for range silenceLimit / probeInterval {
		select {
		case err := <-answer:
			if err != nil {
				return api.Errorf(api.CodeUnavailable, "ping the peer: %w", err)
			}
			state.Store(heard)
		case <-time.After(probeInterval):
		}
		if now := state.Load(); now == heard || now == noted {
			return nil
		}
	}
	state.CompareAndSwap(pinged, silent)
	return errSilent()
}

// ping opens a stream and waits for the header with which libp2p begins to negotiate a protocol.
// Peers of every release send it.
func ping(ctx context.Context, h host.Host, id peer.ID) error {
	s, err := h.Network().NewStream(ctx, id)
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	_, err = s.Read(make([]byte, 1))
	if reset, ok := errors.AsType[*network.StreamError](err); ok && reset.Remote {
		return nil // the peer is at its limit of streams
	}
	return err
}

// carriesBlocks reports whether blocks share the ordinary connection to a peer.
func carriesBlocks(h host.Host, id peer.ID) bool {
	return slices.ContainsFunc(h.Network().ConnsToPeer(id), func(c network.Conn) bool {
		return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool { return slices.Contains(transferProtocols[:], s.Protocol()) })
	})
}
