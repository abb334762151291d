package rpc

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p-gorpc"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/iplimit"
)

// The join protocol is the only one open to non-members. It has one request and one response, each
// a 4-byte big-endian length followed by JSON without unknown fields.
const (
	maxJoinRequest     = 64 << 10
	maxJoinResponse    = 4 << 20 // a response lists the members
	joinIOTimeout      = 10 * time.Second
	joinHandlerTimeout = 30 * time.Second
)

// Limits of the join protocol. Anyone with the swarm secret can create peer IDs at will, so the
// limits also apply per IP address. Reading and handling have separate slots, so that idle streams
// cannot block complete requests.
const (
	maxJoinReads           = 64
	maxJoinReadsPerAddress = 8
	maxJoinCalls           = 32
	maxJoinCallsPerAddress = 8
	maxJoinCallsPerPeer    = 2
	joinRate               = 40
	joinBurst              = 80
	hostRate               = 10
	hostBurst              = 40
	maxHosts               = 1024
)

// joinServer serves the join protocol.
type joinServer struct {
	joiner  *joinerService
	refused func() // called for each rate-limited request
	all     *rate.Limiter
	reading *iplimit.Set[network.Stream]

	mu        sync.Mutex
	active    int
	peers     map[peer.ID]int
	addresses map[netip.Prefix]int
	hosts     map[netip.Prefix]*rate.Limiter
}

func newJoinServer(services Services) *joinServer {
	return &joinServer{joiner: &joinerService{joiner: services.Joiner}, refused: services.Events.refused, all: rate.NewLimiter(joinRate, joinBurst),
		reading: iplimit.New[network.Stream](maxJoinReads, maxJoinReadsPerAddress, nil),
		peers:   map[peer.ID]int{}, addresses: map[netip.Prefix]int{}, hosts: map[netip.Prefix]*rate.Limiter{}}
}

func (j *joinServer) register(h host.Host) {
	h.SetStreamHandler(protocol.ID(api.JoinProtocol), func(s network.Stream) {
		defer s.Close()
		if err := s.SetDeadline(time.Now().Add(joinIOTimeout)); err != nil {
			_ = s.Reset()
			return
		}
		reply := j.serve(s)
		_ = s.SetDeadline(time.Now().Add(joinIOTimeout))
		if err := writeMessage(s, reply, maxJoinResponse); err != nil {
			_ = s.Reset()
		}
	})
}

// serve reads one request and handles it, within the limits.
func (j *joinServer) serve(s network.Stream) joinResponse {
	caller, at := s.Conn().RemotePeer(), iplimit.AddressOf(s.Conn().RemoteMultiaddr())
	if !j.allow(at) {
		return j.rateLimited()
	}
	if out, evicted := j.reading.Add(s, at); evicted {
		_ = out.Reset()
	}
	var q joinRequest
	err := readMessage(s, &q, maxJoinRequest)
	j.reading.Remove(s)
	if err != nil {
		return joinResponse{Error: api.Errorf(api.CodeInvalid, "invalid join protocol request: %w", err)}
	}
	if !j.acquire(caller, at) {
		return j.rateLimited()
	}
	defer j.release(caller, at)
	return j.handle(q, caller)
}

func (j *joinServer) rateLimited() joinResponse {
	j.refused()
	return joinResponse{Error: api.Errorf(api.CodeRateLimited, "too many requests from non-members; try again in a moment")}
}

// allow applies the per-address and global rate limits. An address that has sent nothing recently
// is exempt from the global limit.
func (j *joinServer) allow(at netip.Prefix) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	of := j.hosts[at]
	if of == nil {
		j.evictHosts()
		of = rate.NewLimiter(hostRate, hostBurst)
		j.hosts[at] = of
	}
	idle := of.Tokens() >= hostBurst
	return of.Allow() && (j.all.Allow() || idle)
}

// evictHosts makes space for one more address, dropping idle ones first.
func (j *joinServer) evictHosts() {
	if len(j.hosts) < maxHosts {
		return
	}
	maps.DeleteFunc(j.hosts, func(_ netip.Prefix, of *rate.Limiter) bool { return of.Tokens() >= hostBurst })
	for at := range j.hosts {
		if len(j.hosts) < maxHosts {
			return
		}
		delete(j.hosts, at)
	}
}

// acquire takes a handler slot if one is free.
func (j *joinServer) acquire(caller peer.ID, at netip.Prefix) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.active >= maxJoinCalls || j.addresses[at] >= maxJoinCallsPerAddress || j.peers[caller] >= maxJoinCallsPerPeer {
		return false
	}
	j.active++
	j.addresses[at]++
	j.peers[caller]++
	return true
}

func (j *joinServer) release(caller peer.ID, at netip.Prefix) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.active--
	if j.addresses[at]--; j.addresses[at] == 0 {
		delete(j.addresses, at)
	}
	if j.peers[caller]--; j.peers[caller] == 0 {
		delete(j.peers, caller)
	}
}

func (j *joinServer) handle(q joinRequest, caller peer.ID) joinResponse {
	ctx, cancel := context.WithTimeout(context.Background(), joinHandlerTimeout)
	defer cancel()
	ctx = context.WithValue(ctx, rpc.ContextKeyRequestSender, caller)
	switch {
	case q.Join != nil && q.Standing == nil:
		request, err := q.Join.request()
		if err != nil {
			return joinResponse{Error: api.AsError(err)}
		}
		var reply Reply[api.JoinReply]
		_ = j.joiner.Join(ctx, request, &reply) // the error is in the reply
		return newJoinResponse(reply)
	case q.Standing != nil && q.Join == nil:
		var reply Reply[api.Standing]
		_ = j.joiner.Standing(ctx, Nothing{}, &reply) // the error is in the reply
		return joinResponse{Error: reply.Err, Standing: (*standingMessage)(&reply.Value)}
	}
	return joinResponse{Error: api.Errorf(api.CodeInvalid, "a join protocol request must have exactly one of the fields \"join\" and \"standing\"")}
}

// callJoiner calls a member over the join protocol.
func (t *libp2pTransport) callJoiner(ctx context.Context, to peer.ID, method string, in, out any) error {
	s, err := t.host.NewStream(ctx, to, protocol.ID(api.JoinProtocol))
	if err != nil {
		protocols, _ := t.host.Peerstore().SupportsProtocols(to, api.RPCProtocol, api.JoinProtocol)
		if slices.Equal(protocols, []protocol.ID{api.RPCProtocol}) { // the first release has only gorpc
			return wireError(to, t.client.CallContext(ctx, to, serviceCluster, method, in, out))
		}
		return wireError(to, err)
	}
	defer context.AfterFunc(ctx, func() { _ = s.Reset() })()
	var q joinRequest
	switch in := in.(type) {
	case api.JoinRequest:
		q.Join = newJoinMessage(in)
	case Nothing:
		q.Standing = &Nothing{}
	}
	var a joinResponse
	err = writeMessage(s, q, maxJoinRequest)
	if err == nil {
		err = readMessage(s, &a, maxJoinResponse)
	}
	if err != nil {
		_ = s.Reset()
		return wireError(to, errors.Join(ctx.Err(), err))
	}
	if err := a.into(out); err != nil {
		return wireError(to, err)
	}
	return s.Close()
}

// readMessage reads a length-prefixed JSON message of at most limit bytes.
func readMessage(r io.Reader, out any, limit uint32) error {
	var header [4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return fmt.Errorf("read message length: %w", err)
	}
	length := binary.BigEndian.Uint32(header[:])
	if length == 0 || length > limit {
		return fmt.Errorf("invalid message size %d (maximum %d)", length, limit)
	}
	decoder := json.NewDecoder(io.LimitReader(r, int64(length)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(out); err != nil {
		return fmt.Errorf("decode message: %w", err)
	}
	if decoder.InputOffset() != int64(length) {
		return errors.New("the message has unexpected data after its JSON value")
	}
	return nil
}

func writeMessage(w io.Writer, in any, limit int) error {
	text, err := json.Marshal(in)
	if err != nil {
		return err
	}
	if len(text) > limit {
		return fmt.Errorf("message of %d bytes exceeds the maximum of %d", len(text), limit)
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
	return err
}
