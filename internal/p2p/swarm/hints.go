package swarm

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/multiformats/go-multiaddr"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// Backoff for dialing the configured peer addresses. libp2p rate-limits connections per source address.
const (
	hintMinBackoff = 2 * time.Second
	hintMaxBackoff = 30 * time.Second
)

// Hints dials configured addresses at which members may be listening.
type Hints struct {
	addrs  []multiaddr.Multiaddr
	host   host.Host
	trust  *Trust
	logger *slog.Logger
}

// NewHints parses the configured multiaddrs of other peers and returns a Hints that dials them; Run starts
// it.
func NewHints(texts []string, h host.Host, t *Trust, logger *slog.Logger) (*Hints, error) {
	hints := &Hints{host: h, trust: t, logger: logger}
	for _, text := range texts {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid,
				"cluster.peer_addresses or --join: %q is not a multiaddr such as /dns4/peer0/tcp/9096: %w", text, err)
		}
		hints.addrs = append(hints.addrs, addr)
	}
	return hints, nil
}

// Run dials the configured addresses while any contact is disconnected, until ctx is done. This
// finds members when all addresses have changed at once; once there is a leader, each member stores
// its new ones.
func (hs *Hints) Run(ctx context.Context) error {
	if len(hs.addrs) == 0 {
		<-ctx.Done()
		return nil
	}
	for retry := backoff.New(hintMinBackoff, hintMaxBackoff); ; {
		if hs.missesMembers() {
			forEachParallel(hs.addrs, func(at multiaddr.Multiaddr) {
				if err := hs.connect(ctx, at); err != nil && ctx.Err() == nil {
					hs.logger.Debug("no member found at a configured address", "at", at, "err", err)
				}
			})
		} else {
			retry.Reset()
		}
		if !retry.Wait(ctx) {
			return nil
		}
	}
}

// forEachParallel calls do for each item, at most maxDials at a time.
func forEachParallel[T any](all []T, do func(T)) {
	var work errgroup.Group
	work.SetLimit(maxDials)
	for _, one := range all {
		work.Go(func() error { do(one); return nil })
	}
	_ = work.Wait() // always nil
}

func (hs *Hints) missesMembers() bool {
	known, err := hs.trust.Contacts()
	return err == nil && slices.ContainsFunc(known, func(m api.Member) bool {
		return m.ID != hs.host.ID() && hs.host.Network().Connectedness(m.ID) != network.Connected
	})
}

// connect identifies the peer at an address and connects if it is a member.
func (hs *Hints) connect(ctx context.Context, at multiaddr.Multiaddr) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	id, err := identify(ctx, hs.host, at)
	switch {
	case errors.Is(err, ErrSelf) || id == hs.host.ID():
		return nil
	case err != nil:
		return err
	case !hs.trust.IsMember(id):
		return api.Errorf(api.CodeForbidden, "the peer at this address, %s, is not a member of the cluster", id)
	case hs.host.Network().Connectedness(id) == network.Connected:
		return nil
	}
	transport, _ := peer.SplitAddr(at)
	hs.host.Peerstore().AddAddr(id, transport, peerstore.PermanentAddrTTL)
	return hs.host.Connect(network.WithForceDirectDial(ctx, "configured address"), peer.AddrInfo{ID: id})
}
