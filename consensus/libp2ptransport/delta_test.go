package libp2ptransport_test

import (
	"testing"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/consensus/libp2ptransport"
)

const deltaProtocol = libp2ptransport.Protocol + "/delta"

// heartbeats connects two hosts, and returns a function that sends a heartbeat from one to the other.
func heartbeats(t *testing.T, from, to host.Host) func() error {
	transportOf := func(h host.Host) raft.Transport {
		layer, err := libp2ptransport.Listen(h, nil)
		if err != nil {
			t.Fatal(err)
		}
		transport := consensus.NewTransport(consensus.TransportConfig{Layer: layer})
		t.Cleanup(func() { _ = transport.(raft.WithClose).Close() })
		return transport
	}
	headerOf := func(h host.Host) raft.RPCHeader {
		return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(h.ID().String()), Addr: []byte(h.ID().String())}
	}
	sender, receiver := transportOf(from), transportOf(to)
	go func() {
		for {
			select {
			case rpc := <-receiver.Consumer():
				rpc.Respond(&raft.AppendEntriesResponse{RPCHeader: headerOf(to), Term: 7, Success: true}, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	if err := from.Connect(t.Context(), peer.AddrInfo{ID: to.ID(), Addrs: to.Addrs()}); err != nil {
		t.Fatal(err)
	}
	return func() error {
		var response raft.AppendEntriesResponse
		err := sender.AppendEntries(raft.ServerID(to.ID().String()), raft.ServerAddress(to.ID().String()),
			&raft.AppendEntriesRequest{RPCHeader: headerOf(from), Term: 7}, &response)
		if err == nil && (!response.Success || response.Term != 7) {
			t.Errorf("the response is %+v", response)
		}
		return err
	}
}

func hasStream(h host.Host, matches func(network.Stream) bool) bool {
	for _, c := range h.Network().Conns() {
		for _, s := range c.GetStreams() {
			if matches(s) {
				return true
			}
		}
	}
	return false
}

func TestStreamsPreferDeltas(t *testing.T) {
	from, to := newHost(t), newHost(t)
	send := heartbeats(t, from, to)
	if err := from.Peerstore().AddProtocols(to.ID(), deltaProtocol); err != nil { // identify may not have finished
		t.Fatal(err)
	}
	for range 3 {
		if err := send(); err != nil {
			t.Fatal(err)
		}
	}
	if !hasStream(from, func(s network.Stream) bool { return s.Protocol() == deltaProtocol }) {
		t.Error("no stream has the protocol")
	}
}

// A peer that was rolled back may still be believed to have the protocol. That costs at most one request.
func TestPeerWithoutDeltas(t *testing.T) {
	from, to := newHost(t), newHost(t)
	send := heartbeats(t, from, to)
	to.Mux().RemoveHandler(deltaProtocol) // tells no other peer
	_ = send()
	if err := send(); err != nil {
		t.Fatal(err)
	}
	if !hasStream(from, func(s network.Stream) bool { return s.Protocol() == libp2ptransport.Protocol }) {
		t.Error("no stream has the earlier protocol")
	}
}
