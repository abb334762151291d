package rpc

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
)

// fakeReads answers a term with ten times its value, apart from these two.
type fakeReads struct {
	caller atomic.Value
	stall  func()
}

const refusedTerm, stalledTerm = 98, 99

func (*fakeReads) Term() uint64 { return 7 }

func (f *fakeReads) IndexFor(_ context.Context, caller peer.ID, term uint64) (uint64, error) {
	f.caller.Store(caller)
	switch term {
	case refusedTerm:
		return 0, api.Errorf(api.CodeNoLeader, "deposed")
	case stalledTerm:
		f.stall()
	}
	return 10 * term, nil
}

// serveReads returns two hosts, of which the second serves reads, and a function that makes a call.
func serveReads(t *testing.T, reads Reads, roleOf func(peer.ID) Role) (caller, callee host.Host, c *Client, want func(uint64, api.Code)) {
	caller, callee = newHost(t), newHost(t)
	caller.Peerstore().AddAddrs(callee.ID(), callee.Addrs(), time.Hour)
	services := stubServices()
	services.Reads = reads
	if _, err := Serve(callee, services, roleOf); err != nil {
		t.Fatal(err)
	}
	c = NewClient(NewTransport(caller))
	return caller, callee, c, func(term uint64, code api.Code) {
		t.Helper()
		if index, err := c.ConfirmedIndex(t.Context(), callee.ID(), term); codeOf(err) != code || err == nil && index != 10*term {
			t.Errorf("term %d: index %d, %v; want the code %q", term, index, err, code)
		}
	}
}

func readStreamsOf(h host.Host) (streams []network.Stream) {
	for _, conn := range h.Network().Conns() {
		for _, s := range conn.GetStreams() {
			if s.Protocol() == api.ReadsProtocol {
				streams = append(streams, s)
			}
		}
	}
	return streams
}

func TestReadsShareOneStream(t *testing.T) {
	reads := &fakeReads{}
	var role atomic.Int32
	role.Store(int32(Learner))
	caller, callee, c, want := serveReads(t, reads, func(peer.ID) Role { return Role(role.Load()) })
	want(1, "")
	first := readStreamsOf(caller)
	want(refusedTerm, api.CodeNoLeader)
	want(2, "")
	if term, err := c.Term(t.Context(), callee.ID()); term != 7 || err != nil || reads.caller.Load() != caller.ID() {
		t.Errorf("term %d, %v, caller %v", term, err, reads.caller.Load())
	}
	if now := readStreamsOf(caller); len(first) != 1 || len(now) != 1 || first[0].ID() != now[0].ID() {
		t.Fatalf("streams %v, then %v", first, now)
	}

	_ = readStreamsOf(callee)[0].Reset() // as after the idle timeout
	want(3, "")

	role.Store(int32(Stranger)) // INV-MEMBERS
	want(4, api.CodeForbidden)
	want(5, api.CodeForbidden)
}

// The reply to an abandoned call does not answer the next one (INV-LINEAR).
func TestLateReadReplyIsDropped(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	abandoned := make(chan struct{})
	_, callee, c, want := serveReads(t, &fakeReads{stall: func() { cancel(); <-abandoned }}, func(peer.ID) Role { return Voter })
	if _, err := c.ConfirmedIndex(ctx, callee.ID(), stalledTerm); codeOf(err) != api.CodeUnavailable {
		t.Errorf("the abandoned call returned %v", err)
	}
	close(abandoned)
	want(1, "")
}

func TestReadsOnOlderPeer(t *testing.T) {
	caller, callee, _, want := serveReads(t, nil, func(peer.ID) Role { return Voter })
	want(1, api.CodeUnsupported)
	callee.RemoveStreamHandler(api.ReadsProtocol)
	_ = readStreamsOf(callee)[0].Reset()
	// The caller may still believe that a peer which was rolled back has the protocol.
	if err := caller.Peerstore().AddProtocols(callee.ID(), api.ReadsProtocol); err != nil {
		t.Fatal(err)
	}
	want(2, api.CodeUnsupported)
	want(3, api.CodeUnsupported)
}
