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

// How often addresses that a peer was told are tried while members are missing:
// more and more seldom, as libp2p refuses addresses from which many come.
const (
	hintFirstPause = 2 * time.Second
	hintLastPause  = 30 * time.Second
)

// Hints are addresses that a peer was told, at which members may be.
type Hints struct {
	at     []multiaddr.Multiaddr
	host   host.Host
	trust  *Trust
	secret []byte // the swarm's key
	logger *slog.Logger
}

// NewHints reads addresses of other peers' cluster swarms.
func NewHints(texts []string, h host.Host, t *Trust, secret []byte, logger *slog.Logger) (*Hints, error) {
	hints := &Hints{host: h, trust: t, secret: secret, logger: logger}
	for _, text := range texts {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return nil, api.Errorf(api.CodeInvalid, "cluster.peer_addresses or --join: %q is not a multiaddr such as /dns4/peer0/tcp/9096: %w", text, err)
		}
		hints.at = append(hints.at, addr)
	}
	return hints, nil
}

// Run tries the addresses until ctx ends, while this peer misses members: theirs
// may have changed together with its own, so that the records of the cluster help
// nobody. Who is met there and is a member is connected; once there is a leader,
// every member stores its own new addresses.
func (i *Hints) Run(ctx context.Context) error {
	if len(i.at) == 0 {
		<-ctx.Done()
		return nil
	}
	for again := backoff.New(hintFirstPause, hintLastPause); ; {
		if i.missesMembers() {
			sideBySide(i.at, func(at multiaddr.Multiaddr) {
				if err := i.follow(ctx, at); err != nil && ctx.Err() == nil {
					i.logger.Debug("no member met at an address that this peer was told", "at", at, "err", err)
				}
			})
		} else {
			again.Reset()
		}
		if !again.Wait(ctx) {
			return nil
		}
	}
}

// sideBySide does something with each of a list, with a few at a time, so that
// where nobody answers does not hold up the rest.
func sideBySide[T any](all []T, do func(T)) {
	var work errgroup.Group
	work.SetLimit(dialsAtOnce)
	for _, one := range all {
		work.Go(func() error { do(one); return nil })
	}
	_ = work.Wait() // no error is returned
}

func (i *Hints) missesMembers() bool {
	known, err := i.trust.Known()
	return err == nil && slices.ContainsFunc(known, func(m api.Member) bool {
		return m.ID != i.host.ID() && i.host.Network().Connectedness(m.ID) != network.Connected
	})
}

// follow finds out who is at an address, and connects to a member.
func (i *Hints) follow(ctx context.Context, at multiaddr.Multiaddr) error {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	id, err := Identify(ctx, i.host, i.secret, at)
	switch {
	case errors.Is(err, ErrSelf) || id == i.host.ID():
		return nil
	case err != nil:
		return err
	case !i.trust.IsMember(id):
		return api.Errorf(api.CodeForbidden, "%s is not a member", id)
	case i.host.Network().Connectedness(id) == network.Connected:
		return nil
	}
	transport, _ := peer.SplitAddr(at)
	i.host.Peerstore().AddAddr(id, transport, peerstore.PermanentAddrTTL)
	return i.host.Connect(network.WithForceDirectDial(ctx, "told address"), peer.AddrInfo{ID: id})
}
