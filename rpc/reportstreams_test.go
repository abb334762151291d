package rpc

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/api"
)

// echoMonitor answers a report with the views of five peers that have sent the same, apart from these two.
type echoMonitor struct{ stall func() }

const refusedSeq, stalledSeq = 98, 99

func (m echoMonitor) Receive(_ context.Context, _ peer.ID, report api.PeerReport) (digest api.Digest, err error) {
	switch report.Seq {
	case refusedSeq:
		return digest, api.Errorf(api.CodeNoLeader, "deposed")
	case stalledSeq:
		m.stall()
	}
	for i := range 5 {
		report.Name = fmt.Sprint("peer", i)
		digest.Peers = append(digest.Peers, api.PeerView{Report: report, State: api.PeerUp})
	}
	return digest, nil
}

// meteredHost counts the bytes on the streams that it opens.
type meteredHost struct {
	host.Host
	streams, bytes atomic.Int64
}

func (h *meteredHost) NewStream(ctx context.Context, to peer.ID, ids ...protocol.ID) (network.Stream, error) {
	s, err := h.Host.NewStream(ctx, to, ids...)
	if err != nil {
		return nil, err
	}
	h.streams.Add(1)
	return meteredStream{s, &h.bytes}, nil
}

type meteredStream struct {
	network.Stream
	bytes *atomic.Int64
}

func (s meteredStream) Read(p []byte) (int, error) {
	n, err := s.Stream.Read(p)
	s.bytes.Add(int64(n))
	return n, err
}

func (s meteredStream) Write(p []byte) (int, error) {
	s.bytes.Add(int64(len(p)))
	return s.Stream.Write(p)
}

// reporter is a host that reports to another.
type reporter struct {
	*meteredHost
	t      *testing.T
	leader host.Host
	client *Client
}

func newReporter(t *testing.T, monitor Monitor, roleOf func(peer.ID) Role) reporter {
	services := stubServices()
	services.Monitor = monitor
	return newCaller(t, services, roleOf, reportsProtocol)
}

// newCaller connects to a new leader, which is known to serve a protocol.
func newCaller(t *testing.T, services Services, roleOf func(peer.ID) Role, known protocol.ID) reporter {
	r := reporter{meteredHost: &meteredHost{Host: newHost(t)}, t: t, leader: newHost(t)}
	if _, err := Serve(r.leader, services, roleOf); err != nil {
		t.Fatal(err)
	}
	if err := r.Connect(t.Context(), peer.AddrInfo{ID: r.leader.ID(), Addrs: r.leader.Addrs()}); err != nil {
		t.Fatal(err)
	}
	if err := r.Peerstore().AddProtocols(r.leader.ID(), known); err != nil { // identify may be out of date
		t.Fatal(err)
	}
	r.client = NewClient(NewTransport(r.meteredHost))
	return r
}

func (r reporter) send(ctx context.Context, seq uint64, code api.Code) {
	r.t.Helper()
	report := api.PeerReport{Peer: r.ID(), Addresses: r.Addrs(), Seq: seq, Wall: time.Unix(1e9+2*int64(seq), 0), Workload: &api.Workload{}}
	digest, err := r.client.Report(ctx, r.leader.ID(), report)
	if codeOf(err) != code || err == nil && (len(digest.Peers) != 5 || digest.Peers[4].Report.Seq != seq) {
		r.t.Errorf("report %d: %v, %v; want the code %q", seq, digest, err, code)
	}
}

func TestIdleReportsAreSmall(t *testing.T) {
	r := newReporter(t, echoMonitor{}, func(peer.ID) Role { return Voter })
	r.send(t.Context(), 1, "")
	first := r.bytes.Swap(0)
	const reports = 20
	for seq := range uint64(reports) {
		r.send(t.Context(), 2+seq, "")
	}
	if each := r.bytes.Load() / reports; each > 100 || r.streams.Load() != 1 {
		t.Errorf("%d streams; a report and its reply take %d bytes, and the first took %d", r.streams.Load(), each, first)
	}
}

func TestReportErrors(t *testing.T) {
	var role atomic.Int32
	role.Store(int32(Learner))
	ctx, cancel := context.WithCancel(t.Context())
	abandoned := make(chan struct{})
	r := newReporter(t, echoMonitor{stall: func() { cancel(); <-abandoned }}, func(peer.ID) Role { return Role(role.Load()) })
	r.send(t.Context(), refusedSeq, api.CodeNoLeader)
	if _, err := r.client.Report(t.Context(), r.leader.ID(), api.PeerReport{Peer: r.leader.ID()}); codeOf(err) != api.CodeForbidden {
		t.Errorf("a report about another peer: %v", err)
	}

	r.send(ctx, stalledSeq, api.CodeUnavailable)
	close(abandoned)
	r.send(t.Context(), 1, "") // not answered by the late reply

	role.Store(int32(Stranger)) // INV-MEMBERS
	r.send(t.Context(), 2, api.CodeForbidden)
	r.send(t.Context(), 3, api.CodeForbidden)
}

func TestReportsToOlderLeader(t *testing.T) {
	r := newReporter(t, echoMonitor{}, func(peer.ID) Role { return Voter })
	r.leader.Mux().RemoveHandler(reportsProtocol) // it was rolled back, and is still believed to have the protocol
	r.send(t.Context(), 1, "")
	r.send(t.Context(), 2, "")
}
