package swarm

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// guestRetryTime is short, because a member also closes the connection of a guest with an old secret.
const guestRetryTime = 5 * time.Second

// ConnectAsGuest connects a peer that is not a member yet to one that is. It retries while the member
// closes the connection, as it does when many peers join from one address at once.
func ConnectAsGuest(ctx context.Context, h host.Host, m api.Member) error {
	ctx = network.WithForceDirectDial(ctx, "joining") // ignores the backoff
	for began := time.Now(); ; {
		err := h.Connect(ctx, peer.AddrInfo{ID: m.ID, Addrs: Transports(m)})
		closed := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) ||
			err == nil && h.Network().Connectedness(m.ID) != network.Connected
		if !closed || time.Since(began) > guestRetryTime || !backoff.Sleep(ctx, rand.N(time.Second)) {
			return err
		}
	}
}
