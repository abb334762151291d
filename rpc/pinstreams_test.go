package rpc

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// echoPins answers a pin with its own name, unless decide returns an error.
type echoPins struct {
	Cluster
	decide func(ctx context.Context, name string) error
}

func (e echoPins) Pin(ctx context.Context, request api.PinRequest) (result api.PinResult, err error) {
	if e.decide != nil {
		err = e.decide(ctx, request.Options.Name)
	}
	result.Pin.Name = request.Options.Name
	return result, err
}

// forwarder is a host that forwards pins to another.
type forwarder struct {
	reporter
	role *atomic.Int32 // as the leader sees it
}

func newForwarder(t *testing.T, decide func(context.Context, string) error) forwarder {
	services, role := stubServices(), new(atomic.Int32)
	services.Cluster = echoPins{services.Cluster, decide}
	role.Store(int32(Learner))
	return forwarder{newCaller(t, services, func(peer.ID) Role { return Role(role.Load()) }, pinsProtocol), role}
}

func (f forwarder) pin(ctx context.Context, name string, code api.Code) {
	f.t.Helper()
	result, err := f.client.Pin(ctx, f.leader.ID(), api.PinRequest{Options: api.PinOptions{Name: name}})
	if codeOf(err) != code || err == nil && result.Pin.Name != name {
		f.t.Errorf("pin %q: got %q, %v; want the code %q", name, result.Pin.Name, err, code)
	}
}

func TestPinsShareAStream(t *testing.T) {
	f := newForwarder(t, func(ctx context.Context, name string) error {
		if name == "full" {
			return api.Errorf(api.CodeNoSpace, "full")
		}
		_, err := sender(ctx)
		return err
	})
	f.pin(t.Context(), "first", "")
	f.pin(t.Context(), "full", api.CodeNoSpace)
	f.pin(t.Context(), "", "") // nothing is left of earlier messages
	if n := f.streams.Load(); n != 1 {
		t.Errorf("%d streams", n)
	}
}

func TestMorePinsThanStreams(t *testing.T) {
	const pins = maxPinStreams + 10
	var arrived, clients sync.WaitGroup
	arrived.Add(pins)
	f := newForwarder(t, func(context.Context, string) error { arrived.Done(); arrived.Wait(); return nil })
	for i := range pins {
		clients.Go(func() { f.pin(t.Context(), fmt.Sprint(i), "") })
	}
	clients.Wait()
}

func TestCancelledPinEndsOnTheLeader(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	f := newForwarder(t, func(ctx context.Context, name string) error {
		if name == "stalled" {
			cancel()
			<-ctx.Done()
			close(ended)
		}
		return nil
	})
	f.pin(t.Context(), "first", "")
	f.pin(ctx, "stalled", api.CodeUnavailable)
	<-ended
	f.pin(t.Context(), "next", "") // not answered by the late reply
}

// The transport must not repeat a pin that the leader has read: a later rejection would look definite.
func TestInterruptedPinIsNotRepeated(t *testing.T) {
	var f forwarder
	var calls atomic.Int32
	f = newForwarder(t, func(context.Context, string) error {
		if calls.Add(1) == 2 {
			for _, s := range f.leader.Network().ConnsToPeer(f.ID())[0].GetStreams() {
				_ = s.Reset()
			}
		}
		return nil
	})
	f.pin(t.Context(), "first", "")
	f.pin(t.Context(), "interrupted", api.CodeUnavailable)
	if n := calls.Load(); n != 2 {
		t.Errorf("%d calls", n)
	}
	f.pin(t.Context(), "next", "")
}

func TestPinAfterReconnecting(t *testing.T) {
	f := newForwarder(t, nil)
	f.pin(t.Context(), "first", "")
	if err := f.Network().ClosePeer(f.leader.ID()); err != nil {
		t.Fatal(err)
	}
	f.pin(t.Context(), "next", "")
}

func TestPinsOfRemovedMember(t *testing.T) { // INV-MEMBERS
	f := newForwarder(t, func(_ context.Context, name string) error {
		if name != "member" {
			t.Errorf("the leader decided %q", name)
		}
		return nil
	})
	f.pin(t.Context(), "member", "")
	f.role.Store(int32(Stranger))
	f.pin(t.Context(), "on the open stream", api.CodeForbidden)
	f.pin(t.Context(), "on a new stream", api.CodeForbidden)
}

func TestPinsWithoutTheirProtocol(t *testing.T) {
	f := newForwarder(t, nil)
	f.leader.Mux().RemoveHandler(pinsProtocol) // it was rolled back, and is still believed to have the protocol
	f.pin(t.Context(), "older", "")
	f.leader.Mux().AddHandler(pinsProtocol, func(_ protocol.ID, s io.ReadWriteCloser) error {
		return s.(network.Stream).ResetWithError(network.StreamResourceLimitExceeded)
	})
	for i := range 2 * maxPinStreams {
		f.pin(t.Context(), fmt.Sprint("too many streams ", i), "")
	}
	if pool := &f.client.transport.(*libp2pTransport).pins; pool.open != 0 {
		t.Errorf("%d refused streams count as open", pool.open)
	}
}
