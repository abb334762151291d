package swarm

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/mesh"
)

// transferProtocols are those that a transfer connection carries. A stream starts with one byte,
// the index of its protocol, so only append to this list.
var transferProtocols = [...]protocol.ID{api.BlocksProtocol, api.LendProtocol}

// transferHost sends blocks over a second TCP connection if the first carries urgent messages. On
// one connection those would wait behind the blocks, for seconds if the link is slow
// (docs/internals/decisions/block-transfer.md). The transfer connections are in a swarm of their
// own, so that libp2p never chooses one for another protocol.
type transferHost struct {
	host.Host
	urgent     protocol.ID
	transfers  *swarm.Swarm
	interfaces *mesh.Interfaces // for the AddressBook

	mu       sync.Mutex
	handlers [len(transferProtocols)]network.StreamHandler
}

// withTransfers returns h with transfer connections, which close with the last ordinary connection
// to their peer.
func withTransfers(h host.Host, urgent protocol.ID, transfers *swarm.Swarm, interfaces *mesh.Interfaces) *transferHost {
	t := &transferHost{Host: h, urgent: urgent, transfers: transfers, interfaces: interfaces}
	transfers.SetStreamHandler(t.handleStream)
	h.Network().Notify(&network.NotifyBundle{DisconnectedF: func(n network.Network, c network.Conn) {
		if n.Connectedness(c.RemotePeer()) != network.Connected {
			_ = transfers.ClosePeer(c.RemotePeer())
		}
	}})
	return t
}

// SetStreamHandler registers a handler for both kinds of connection.
func (t *transferHost) SetStreamHandler(id protocol.ID, handler network.StreamHandler) {
	t.Host.SetStreamHandler(id, handler)
	t.setHandler(id, handler)
}

// RemoveStreamHandler undoes SetStreamHandler.
func (t *transferHost) RemoveStreamHandler(id protocol.ID) {
	t.Host.RemoveStreamHandler(id)
	t.setHandler(id, nil)
}

func (t *transferHost) setHandler(id protocol.ID, handler network.StreamHandler) {
	if i := slices.Index(transferProtocols[:], id); i >= 0 {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.handlers[i] = handler
	}
}

// NewStream uses the ordinary connection if no transfer connection can be made: the peer runs an
// older version, or cannot be dialed. The swarm's dial backoff keeps that attempt rare.
func (t *transferHost) NewStream(ctx context.Context, to peer.ID, ids ...protocol.ID) (network.Stream, error) {
	if len(ids) == 1 {
		if i := slices.Index(transferProtocols[:], ids[0]); i >= 0 && t.carriesUrgent(to) {
			if s, err := t.newTransfer(ctx, to, i); err == nil {
				return s, nil
			}
		}
	}
	return t.Host.NewStream(ctx, to, ids...)
}

func (t *transferHost) carriesUrgent(to peer.ID) bool {
	return t.urgent != "" && slices.ContainsFunc(t.Network().ConnsToPeer(to), func(c network.Conn) bool {
		return !mesh.Relayed(c.RemoteMultiaddr()) && // a transfer connection needs a direct dial
			slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool { return strings.HasPrefix(string(s.Protocol()), string(t.urgent)) })
	})
}

func (t *transferHost) newTransfer(ctx context.Context, to peer.ID, index int) (network.Stream, error) {
	s, err := t.transfers.NewStream(ctx, to)
	if err != nil {
		return nil, err
	}
	if err = s.SetProtocol(transferProtocols[index]); err == nil {
		_, err = s.Write([]byte{byte(index)})
	}
	if err != nil {
		return nil, errors.Join(err, s.Reset())
	}
	return s, nil
}

// handleStream passes a stream of a transfer connection to its protocol's handler, which checks
// the caller's membership as for any other stream.
func (t *transferHost) handleStream(s network.Stream) {
	var index [1]byte
	_ = s.SetReadDeadline(time.Now().Add(dialTimeout))
	if _, err := io.ReadFull(s, index[:]); err != nil || int(index[0]) >= len(transferProtocols) {
		_ = s.Reset()
		return
	}
	t.mu.Lock()
	handler := t.handlers[index[0]]
	t.mu.Unlock()
	if handler == nil || errors.Join(s.SetReadDeadline(time.Time{}), s.SetProtocol(transferProtocols[index[0]])) != nil {
		_ = s.Reset()
		return
	}
	handler(s)
}

// Close closes both kinds of connection.
func (t *transferHost) Close() error {
	return errors.Join(t.transfers.Close(), t.Host.Close())
}
