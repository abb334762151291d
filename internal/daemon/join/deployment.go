package join

import (
	"context"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// Deployment is the configuration shared by peers that bootstrap or join their cluster
// automatically. See docs/internals/decisions/membership.md.
type Deployment struct {
	Secret  Secret
	Founder string   // name of the peer that bootstraps the cluster if there is none
	Join    []string // cluster swarm multiaddrs of peers; may include this one
}

// Enter prepares dir for a peer of the deployment. A new peer waits until a member admits it, or
// bootstraps the cluster if it is the Founder. An existing peer is only checked against the secret,
// unless it left after a scale-down, in which case it rejoins. The caller must then load its
// settings again, because a peer that joins inherits some.
func Enter(ctx context.Context, dir string, d Deployment, c config.Config, version api.Version, logger *slog.Logger) (datadir.Peer, error) {
	if err := datadir.EnsureDir(dir); err != nil {
		return datadir.Peer{}, err
	}
	unlock, err := datadir.Await(ctx, dir, logger)
	if err != nil {
		return datadir.Peer{}, err
	}
	entered, err := enter(ctx, dir, d, c, version, logger)
	return entered, errors.Join(err, unlock())
}

func enter(ctx context.Context, dir string, d Deployment, c config.Config, version api.Version, logger *slog.Logger) (datadir.Peer, error) {
	if err := datadir.CheckComplete(dir); err != nil {
		return datadir.Peer{}, err
	}
	e := candidate{dir: dir, deployment: d, cfg: c, version: version, logger: logger, ids: map[string]peer.ID{}}
	info, err := datadir.LoadClusterInfo(dir)
	if err == nil {
		if err := e.checkSecret(ctx, info); err != nil {
			return datadir.Peer{}, err
		}
		if !info.ScaledDown || len(d.Join) == 0 {
			return datadir.Load(dir)
		}
		return e.rejoin(ctx, dir, info)
	}
	if !errors.Is(err, os.ErrNotExist) {
		return datadir.Peer{}, err
	}
	if e.identity, err = datadir.EnsureIdentity(dir); err != nil {
		return datadir.Peer{}, err
	}
	bootstraps := d.Founder != "" && d.Founder == c.PeerName
	if !bootstraps && len(d.Join) == 0 {
		return datadir.Peer{}, api.Errorf(api.CodeInvalid, "%s holds no peer yet, and this peer (%q) is neither the bootstrap peer (--founder) "+
			"nor has addresses to join (--join)", dir, c.PeerName)
	}
	return e.enterAndSave(ctx, dir, bootstraps)
}

// candidate is a new peer that is trying to get into its cluster.
type candidate struct {
	dir        string
	deployment Deployment
	identity   datadir.Identity
	cfg        config.Config
	version    api.Version
	logger     *slog.Logger
	// ids caches the peer at each address, because libp2p rate-limits new connections.
	ids map[string]peer.ID
}

// Retry limits.
const (
	minBackoff      = 250 * time.Millisecond
	maxBackoff      = 4 * time.Second
	waitLogInterval = 30 * time.Second
	// forbiddenGrace is how long a rejected credential is retried: the bootstrap peer registers it
	// shortly after it starts.
	forbiddenGrace = 30 * time.Second
	// A failed handshake means a different secret or an overloaded peer; this many in a row mean the former.
	maxHandshakeFailures = 5
	// maxWrongSecrets allows one retry after a certainly wrong secret, in case the address is being
	// reassigned to another peer.
	maxWrongSecrets = 2
)

func (e candidate) enterAndSave(ctx context.Context, dir string, bootstraps bool) (datadir.Peer, error) {
	info, err := e.enter(ctx, bootstraps)
	if err != nil {
		return datadir.Peer{}, err
	}
	return datadir.Peer{Dir: dir, Identity: e.identity, Cluster: info}, info.Save(dir)
}

func (e candidate) enter(ctx context.Context, bootstraps bool) (datadir.ClusterInfo, error) {
	h, err := openSwarm(e.identity, e.deployment.Secret.swarmKey(), e.cfg, e.version)
	if err != nil {
		return datadir.ClusterInfo{}, err
	}
	defer h.Close()
	h.SetStreamHandler(waitingProtocol, func(s network.Stream) { _ = s.Reset() })
	started, handshake, other, logged := time.Now(), 0, 0, time.Duration(0)
	for retry := backoff.New(minBackoff, maxBackoff); ; {
		info, err := e.tryAll(ctx, h)
		absent := errors.Is(err, swarm.ErrUnreachable)
		switch {
		case err == nil:
			return info, nil
		case ctx.Err() != nil:
		case absent && bootstraps:
			e.logger.Info("bootstrapping the cluster", "id", e.identity.ID)
			info := datadir.NewClusterInfo()
			info.Secret = e.deployment.Secret.swarmKey()
			return info, datadir.SaveKuboDefaults(e.dir, true)
		case errors.Is(err, swarm.ErrHandshake):
			if errors.Is(err, swarm.ErrWrongSecret) {
				other++
			}
			if handshake++; handshake >= maxHandshakeFailures || other >= maxWrongSecrets {
				return datadir.ClusterInfo{}, api.Errorf(api.CodeForbidden,
					"not admitted; does this peer have a different deployment secret? %w", err)
			}
		case !absent && isPermanent(err, time.Since(started)):
			return datadir.ClusterInfo{}, fmt.Errorf("not admitted: %w", err)
		default:
			handshake, other = 0, 0
		}
		if waited := time.Since(started); waited >= logged {
			e.logger.Info("waiting for a cluster member to admit this peer", "id", e.identity.ID, "waited", waited.Round(time.Second), "err", err)
			logged = waited + waitLogInterval
		}
		if !retry.Wait(ctx) {
			return datadir.ClusterInfo{}, fmt.Errorf("stopped before a cluster member admitted this peer: %w", errors.Join(err, ctx.Err()))
		}
	}
}

// isPermanent reports whether retrying would not help.
func isPermanent(err error, waited time.Duration) bool {
	switch api.CodeOf(err) {
	case api.CodeUnavailable, api.CodeNoLeader, api.CodeUnknownOutcome, api.CodeRateLimited:
		return false
	case api.CodeForbidden:
		return waited > forbiddenGrace
	}
	return true
}

// tryAll tries each address until a member admits this peer. The error is, in order of preference,
// a member's reply, swarm.ErrHandshake, or swarm.ErrUnreachable if no address has a possible member.
func (e candidate) tryAll(ctx context.Context, h host.Host) (datadir.ClusterInfo, error) {
	var replied, handshake error
	absent := swarm.ErrUnreachable
	for _, text := range e.deployment.Join {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return datadir.ClusterInfo{}, api.Errorf(api.CodeInvalid, "--join: %q is not a multiaddr such as /dns4/peer0/tcp/9096: %w", text, err)
		}
		info, err := e.tryAddr(ctx, h, addr)
		at := fmt.Errorf("%s: %w", text, err)
		switch {
		case err == nil:
			return info, nil
		case errors.Is(err, swarm.ErrSelf):
		case errors.Is(err, swarm.ErrUnreachable), errors.Is(err, errWaiting):
			absent = fmt.Errorf("%w; %w", absent, at)
		case errors.Is(err, swarm.ErrHandshake):
			handshake = at
		default:
			replied = at
		}
	}
	switch {
	case replied != nil && handshake != nil: // a removed peer still accepts the old secret
		return datadir.ClusterInfo{}, fmt.Errorf("%w; %v", replied, handshake)
	case replied != nil:
		return datadir.ClusterInfo{}, replied
	case handshake != nil:
		return datadir.ClusterInfo{}, handshake
	}
	return datadir.ClusterInfo{}, absent
}

func (e candidate) tryAddr(ctx context.Context, h host.Host, addr multiaddr.Multiaddr) (datadir.ClusterInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	id, err := e.identify(ctx, h, addr)
	if err != nil {
		return datadir.ClusterInfo{}, err
	}
	request, err := newJoinRequest(h, e.identity, e.cfg, e.version, e.deployment.Secret.credential())
	if err != nil {
		return datadir.ClusterInfo{}, err
	}
	reply, err := callMember(ctx, rpc.NewClient(rpc.NewTransport(h)), id, request)
	if err != nil {
		if waiting, _ := h.Peerstore().SupportsProtocols(id, waitingProtocol); len(waiting) > 0 {
			return datadir.ClusterInfo{}, errWaiting
		}
		return datadir.ClusterInfo{}, err
	}
	if err := inherit(ctx, e.dir, h, e.cfg, reply); err != nil {
		return datadir.ClusterInfo{}, err
	}
	return datadir.ClusterInfo{ID: reply.ClusterID, Secret: e.deployment.Secret.swarmKey(), Seeds: reply.Members}, nil
}

// identify returns the peer at an address and adds the address to the peerstore.
func (e candidate) identify(ctx context.Context, h host.Host, addr multiaddr.Multiaddr) (peer.ID, error) {
	if id, ok := e.ids[addr.String()]; ok && h.Network().Connectedness(id) == network.Connected {
		return id, nil
	}
	id, err := swarm.Identify(ctx, h, e.deployment.Secret.swarmKey(), addr)
	if err != nil {
		return "", err
	}
	if id == h.ID() {
		return "", swarm.ErrSelf
	}
	transport, _ := peer.SplitAddr(addr)
	h.Peerstore().AddAddr(id, transport, peerstore.TempAddrTTL)
	e.ids[addr.String()] = id
	return id, nil
}

var errWaiting = errors.New("that peer is also waiting to be admitted")

// waitingProtocol is advertised by a peer that has no cluster yet. A peer without it may be a
// member that is still starting.
const waitingProtocol = "/holdfast/waiting/1"

const requestTimeout = 20 * time.Second

// Secret is shared by the peers of a deployment. Keys are derived from it; peers never store it.
type Secret [32]byte

// NewSecret returns a random Secret.
func NewSecret() Secret {
	var s Secret
	_, _ = rand.Read(s[:]) // never fails
	return s
}

// ParseSecret parses 64 hexadecimal digits.
func ParseSecret(text string) (Secret, error) {
	var s Secret
	raw, err := hex.DecodeString(strings.TrimSpace(strings.TrimPrefix(text, "\ufeff")))
	if err != nil || len(raw) != len(s) {
		return s, api.Errorf(api.CodeInvalid,
			"the deployment secret must be 64 hexadecimal digits; generate one with 'cluster-service secret create'")
	}
	copy(s[:], raw)
	return s, nil
}

// String returns the form that ParseSecret accepts.
func (s Secret) String() string { return hex.EncodeToString(s[:]) }

// swarmKey returns the pre-shared key of the cluster swarm.
func (s Secret) swarmKey() []byte { return s.derive("holdfast cluster swarm, version 1") }

// credential returns the deployment's reusable join credential.
func (s Secret) credential() string {
	return hex.EncodeToString(s.derive("holdfast join credential, version 1"))
}

func (s Secret) derive(purpose string) []byte {
	key, err := hkdf.Key(sha256.New, s[:], nil, purpose, 32)
	if err != nil {
		panic("derive a key: " + err.Error()) // cannot happen: the length is fixed
	}
	return key
}
