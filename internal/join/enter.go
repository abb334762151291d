package join

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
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

// Deployment is what the peers of one deployment are told alike, so that each
// founds or joins their cluster by itself. See
// docs/internals/decisions/membership.md.
type Deployment struct {
	Secret  Secret
	Founder string   // name of the peer that founds the cluster if there is none
	Join    []string // multiaddrs of the cluster swarms of other peers; this peer's own may be among them
}

// Enter makes an empty folder that of a peer of the deployment's cluster: it
// waits until a member admits it, or founds the cluster if that is its part. A
// folder that has a cluster is only checked against the secret, unless its peer has left
// the cluster with its pod: then it joins anew.
func Enter(ctx context.Context, dir string, d Deployment, c config.Config, version api.Version, logger *slog.Logger) (datadir.Folder, error) {
	if err := datadir.EnsureDir(dir); err != nil {
		return datadir.Folder{}, err
	}
	unlock, err := datadir.Await(ctx, dir, logger)
	if err != nil {
		return datadir.Folder{}, err
	}
	entered, err := enter(ctx, dir, d, c, version, logger)
	return entered, errors.Join(err, unlock())
}

func enter(ctx context.Context, dir string, d Deployment, c config.Config, version api.Version, logger *slog.Logger) (datadir.Folder, error) {
	if err := datadir.CheckWhole(dir); err != nil {
		return datadir.Folder{}, err
	}
	e := entrance{deployment: d, cfg: c, version: version, logger: logger, met: map[string]peer.ID{}}
	info, err := datadir.LoadClusterInfo(dir)
	if err == nil {
		if !bytes.Equal(info.Secret, d.Secret.swarmKey()) {
			return datadir.Folder{}, api.Errorf(api.CodeForbidden, "the deployment secret is not that of the cluster which the peer in %s belongs to; start it with the secret of its first start", dir)
		}
		if !info.ScaledDown || len(d.Join) == 0 {
			return datadir.Load(dir)
		}
		return e.comeBack(ctx, dir, info)
	}
	if !errors.Is(err, os.ErrNotExist) {
		return datadir.Folder{}, err
	}
	if e.identity, err = datadir.EnsureIdentity(dir); err != nil {
		return datadir.Folder{}, err
	}
	founds := d.Founder != "" && d.Founder == c.PeerName
	if !founds && len(d.Join) == 0 {
		return datadir.Folder{}, api.Errorf(api.CodeInvalid, "%s holds no peer yet, and this peer (%q) is told neither to found the cluster (--founder) nor whom to join (--join)", dir, c.PeerName)
	}
	return e.become(ctx, dir, founds)
}

// entrance is one attempt of a new peer to get into its cluster.
type entrance struct {
	deployment Deployment
	identity   datadir.Identity
	cfg        config.Config
	version    api.Version
	logger     *slog.Logger
	// met is who was at an address. libp2p refuses connections from an address
	// that makes many in a short time, so a peer is met once and then asked over
	// the connection that there is.
	met map[string]peer.ID
}

// How long to wait for what may still come right.
const (
	enterFirstPause = 250 * time.Millisecond
	enterLastPause  = 4 * time.Second
	enterTellEvery  = 30 * time.Second // in the log
	// A founder remembers the credential a moment after it has founded.
	forbiddenPatience = 30 * time.Second
	// A peer that answers a connection but not the swarm's handshake has another
	// secret, or is too busy; so many times in a row it is the secret.
	strangeLimit = 5
	// One whose greeting was heard has another secret; once more, lest the
	// address is about to change hands.
	secretLimit = 2
)

// become makes a folder that of a peer of the cluster.
func (e entrance) become(ctx context.Context, dir string, founds bool) (datadir.Folder, error) {
	info, err := e.enter(ctx, founds)
	if err != nil {
		return datadir.Folder{}, err
	}
	return datadir.Folder{Dir: dir, Identity: e.identity, Cluster: info}, info.Save(dir)
}

func (e entrance) enter(ctx context.Context, founds bool) (datadir.ClusterInfo, error) {
	h, err := openSwarm(e.identity, e.deployment.Secret.swarmKey(), e.cfg, e.version)
	if err != nil {
		return datadir.ClusterInfo{}, err
	}
	defer h.Close()
	h.SetStreamHandler(waitingProtocol, func(s network.Stream) { _ = s.Reset() })
	begun, strange, other, told := time.Now(), 0, 0, time.Duration(0)
	for again := backoff.New(enterFirstPause, enterLastPause); ; {
		info, err := e.ask(ctx, h)
		absent := errors.Is(err, swarm.ErrNobody)
		switch {
		case err == nil:
			return info, nil
		case ctx.Err() != nil:
		case absent && founds:
			e.logger.Info("founding the cluster", "id", e.identity.ID)
			info := datadir.NewClusterInfo()
			info.Secret = e.deployment.Secret.swarmKey()
			return info, nil
		case errors.Is(err, swarm.ErrStrange):
			if errors.Is(err, swarm.ErrSecret) {
				other++
			}
			if strange++; strange >= strangeLimit || other >= secretLimit {
				return datadir.ClusterInfo{}, api.Errorf(api.CodeForbidden, "not admitted; is the deployment secret of this peer another one? %w", err)
			}
		case !absent && final(err, time.Since(begun)):
			return datadir.ClusterInfo{}, fmt.Errorf("not admitted: %w", err)
		default:
			strange, other = 0, 0
		}
		if waited := time.Since(begun); waited >= told {
			e.logger.Info("waiting for a member of the cluster that admits this peer", "id", e.identity.ID, "waited", waited.Round(time.Second), "err", err)
			told = waited + enterTellEvery
		}
		if !again.Wait(ctx) {
			return datadir.ClusterInfo{}, fmt.Errorf("stopped before a member of the cluster had admitted this peer: %w", err)
		}
	}
}

// final says that asking again would not help.
func final(err error, waited time.Duration) bool {
	switch api.CodeOf(err) {
	case api.CodeUnavailable, api.CodeNoLeader, api.CodeUnknownOutcome, api.CodeRateLimited:
		return false
	case api.CodeForbidden:
		return waited > forbiddenPatience
	}
	return true
}

// ask asks at each address in turn until a member has admitted this peer. The
// error is what a member said, or else swarm.ErrStrange, or else swarm.ErrNobody: at no
// address is a peer that may belong to a cluster.
func (e entrance) ask(ctx context.Context, h host.Host) (datadir.ClusterInfo, error) {
	var said, strange error
	absent := swarm.ErrNobody
	for _, text := range e.deployment.Join {
		addr, err := multiaddr.NewMultiaddr(text)
		if err != nil {
			return datadir.ClusterInfo{}, api.Errorf(api.CodeInvalid, "--join: %q is not a multiaddr such as /dns4/peer0/tcp/9096: %w", text, err)
		}
		info, err := e.askAt(ctx, h, addr)
		at := fmt.Errorf("%s: %w", text, err)
		switch {
		case err == nil:
			return info, nil
		case errors.Is(err, swarm.ErrSelf):
		case errors.Is(err, swarm.ErrNobody), errors.Is(err, errWaiting):
			absent = fmt.Errorf("%w; %w", absent, at)
		case errors.Is(err, swarm.ErrStrange):
			strange = at
		default:
			said = at
		}
	}
	switch {
	case said != nil:
		return datadir.ClusterInfo{}, said
	case strange != nil:
		return datadir.ClusterInfo{}, strange
	}
	return datadir.ClusterInfo{}, absent
}

func (e entrance) askAt(ctx context.Context, h host.Host, addr multiaddr.Multiaddr) (datadir.ClusterInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	id, err := e.meet(ctx, h, addr)
	if err != nil {
		return datadir.ClusterInfo{}, err
	}
	request, err := joinRequest(h, e.identity, e.cfg, e.version, e.deployment.Secret.credential())
	if err != nil {
		return datadir.ClusterInfo{}, err
	}
	reply, err := rpc.NewClient(rpc.NewTransport(h)).AskToJoin(ctx, id, request)
	if err != nil {
		if waiting, _ := h.Peerstore().SupportsProtocols(id, waitingProtocol); len(waiting) > 0 {
			return datadir.ClusterInfo{}, errWaiting
		}
		return datadir.ClusterInfo{}, err
	}
	return datadir.ClusterInfo{ID: reply.ClusterID, Secret: e.deployment.Secret.swarmKey(), Seeds: reply.Members}, nil
}

// meet returns who is at an address, with a connection to it.
func (e entrance) meet(ctx context.Context, h host.Host, addr multiaddr.Multiaddr) (peer.ID, error) {
	if id, ok := e.met[addr.String()]; ok && h.Network().Connectedness(id) == network.Connected {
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
	e.met[addr.String()] = id
	return id, nil
}

// errWaiting is what is at an address instead of a member, besides what swarm knows.
var errWaiting = errors.New("it waits to be admitted, too")

// waitingProtocol tells those who ask that this peer has no cluster yet. One
// that says nothing of the kind may be a member that has not started yet.
const waitingProtocol = "/holdfast/waiting/1"

const askTimeout = 20 * time.Second
