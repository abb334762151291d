package ipnssync

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	p2pprotocol "github.com/libp2p/go-libp2p/core/protocol"

	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

// silenceLimit is how long a member may take to answer a request or a dial before the DHT skips it.
const silenceLimit = 2 * time.Second

var errSilent = errors.New("the member does not respond")

// dhtHost is the host that the DHT uses. It refuses requests to members that are dead, frozen or cut
// off. Members are usually in the routing table, and each search would wait 20 seconds for such a one.
type dhtHost struct {
	host.Host
	isMember func(peer.ID) bool
	health   *sickness.Table
}

// skips reports whether a member is avoided. A new connection ends a failure.
func (h *dhtHost) skips(id peer.ID) bool {
	at, failed := h.health.FailedAt(id, sickness.Routing)
	if failed && slices.ContainsFunc(h.Network().ConnsToPeer(id), func(c network.Conn) bool { return c.Stat().Opened.After(at) }) {
		h.health.Answered(id, sickness.Routing)
	}
	return h.health.Avoids(id, sickness.Routing)
}

// try makes a call to a member, and records whether it timed out. If so, it ends the DHT's open requests.
func (h *dhtHost) try(ctx context.Context, id peer.ID, call func(context.Context) error) error {
	deadline := time.Now().Add(silenceLimit)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := call(ctx)
	if err == nil {
		h.health.Answered(id, sickness.Routing)
	}
	if err == nil || time.Now().Before(deadline) {
		return err
	}
	h.health.Failed(id, sickness.Routing)
	for _, conn := range h.Network().ConnsToPeer(id) {
		for _, s := range conn.GetStreams() {
			if strings.Contains(string(s.Protocol()), "/kad/") {
				go s.Reset() // blocks while the connection is full
			}
		}
	}
	return errSilent
}

// Connect limits the time for dialling a member.
func (h *dhtHost) Connect(ctx context.Context, info peer.AddrInfo) error {
	switch {
	case h.skips(info.ID):
		return errSilent
	case !h.isMember(info.ID):
		return h.Host.Connect(ctx, info)
	}
	return h.try(ctx, info.ID, func(ctx context.Context) error { return h.Host.Connect(ctx, info) })
}

// NewStream fails at once for a member that is skipped.
func (h *dhtHost) NewStream(ctx context.Context, id peer.ID, protocols ...p2pprotocol.ID) (network.Stream, error) {
	if h.skips(id) {
		return nil, errSilent
	}
	return h.Host.NewStream(ctx, id, protocols...)
}

// skipSilent makes the DHT skip the connected members that do not answer a request for a record.
func (n *Names) skipSilent(ctx context.Context, key string) {
	var requests sync.WaitGroup
	defer requests.Wait()
	for _, id := range n.dhtHost.Network().Peers() {
		if !n.cluster.Has(id) {
			continue
		}
		requests.Go(func() {
			_ = n.dhtHost.try(ctx, id, func(ctx context.Context) error { // try records the result
				_, err := n.members.send(ctx, id, message{Key: []byte(key)})
				return err
			})
		})
	}
}
