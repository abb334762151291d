package rpc

import (
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// protocolRecorder lists the protocols of a host in the order in which they get their handlers.
type protocolRecorder struct {
	host.Host
	served []protocol.ID
}

func (r *protocolRecorder) SetStreamHandler(id protocol.ID, serve network.StreamHandler) {
	r.served = append(r.served, id)
	r.Host.SetStreamHandler(id, serve)
}

func TestStartingPeerNeverLooksLikeTheFirstRelease(t *testing.T) {
	h := &protocolRecorder{Host: newHost(t)}
	if _, err := Serve(h, stubServices(), func(peer.ID) Role { return Voter }); err != nil {
		t.Fatal(err)
	}
	if join := slices.Index(h.served, api.JoinProtocol); join < 0 || join > slices.Index(h.served, api.RPCProtocol) {
		t.Errorf("the protocols are served in the order %v", h.served)
	}
}
