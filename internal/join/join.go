package join

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/p2p/swarm"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/rpc"
	"github.com/holdfast-ipfs/holdfast/state"
)

// ByToken asks the members that a token names to admit this peer, and writes the
// cluster's secret and members into the folder. Repeating it with the same
// token and identity is safe.
func ByToken(ctx context.Context, dir string, token Token, identity datadir.Identity, c config.Config, version api.Version) error {
	info := datadir.ClusterInfo{ID: token.ClusterID}
	var err error
	if info.Secret, err = hex.DecodeString(token.Secret); err != nil || len(info.Secret) != 32 {
		return api.Errorf(api.CodeInvalid, "the join token is damaged: its secret is not 64 hexadecimal digits")
	}
	h, err := openSwarm(identity, info.Secret, c, version)
	if err != nil {
		return err
	}
	defer h.Close()
	request, err := joinRequest(h, identity, c, version, token.Credential)
	if err != nil {
		return err
	}
	request.ClusterID, request.IPFS = token.ClusterID, nodeID(c, dir)
	reply, err := askToJoin(ctx, h, token, request)
	if err != nil {
		return err
	}
	info.Seeds = reply.Members
	return info.Save(dir)
}

// nodeID returns the peer ID in the IPFS repository of the peer in dir; "": there is no
// repository yet, or the daemon will report why it cannot be read.
func nodeID(c config.Config, dir string) string {
	var kubo struct{ Identity struct{ PeerID peer.ID } }
	data, err := os.ReadFile(filepath.Join(c.Repository(dir), "config"))
	if c.IPFSNode != "" || err != nil || json.Unmarshal(data, &kubo) != nil {
		return ""
	}
	return kubo.Identity.PeerID.String()
}

// connections are enough for a peer that only asks to be admitted.
const connections = 64

// openSwarm opens the cluster swarm as one who serves nobody yet.
func openSwarm(identity datadir.Identity, secret []byte, c config.Config, version api.Version) (host.Host, error) {
	return swarm.Open(swarm.Config{Key: identity.Key, Secret: secret, Listen: c.ClusterListen, Announce: c.ClusterAnnounce,
		Connections: connections, Version: version.Version})
}

// joinRequest is what a new peer says of itself.
func joinRequest(h host.Host, identity datadir.Identity, c config.Config, version api.Version, credential string) (api.JoinRequest, error) {
	addresses, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: identity.ID, Addrs: h.Addrs()})
	addresses = addresses[:min(len(addresses), api.MaxMemberAddresses)]
	return api.JoinRequest{Credential: credential, Version: version.Version, Protocol: api.RPCProtocol, Time: time.Now(),
		Member: api.Member{ID: identity.ID, Name: c.PeerName, Addresses: addresses, CommandVersion: state.CommandVersion}}, err
}

// askToJoin asks the members that the token names, as soon as each is reached.
func askToJoin(ctx context.Context, h host.Host, token Token, request api.JoinRequest) (api.JoinReply, error) {
	var members []api.Member
	for _, seed := range token.Members {
		member, err := seed.Member()
		if err != nil {
			return api.JoinReply{}, fmt.Errorf("the join token is damaged: %w", err)
		}
		members = append(members, member)
	}
	client := rpc.NewClient(rpc.NewTransport(h))
	dial := func(ctx context.Context, m api.Member) error {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		if err := h.Connect(ctx, peer.AddrInfo{ID: m.ID, Addrs: swarm.Transports(m)}); err != nil {
			return api.Errorf(api.CodeUnavailable, "it cannot be reached: %w", err)
		}
		return nil
	}
	reply, err := firstAnswer(ctx, members, dial, func(ctx context.Context, m api.Member) (api.JoinReply, error) {
		return askMember(ctx, client, m.ID, request)
	})
	switch {
	case err == nil:
		return reply, nil
	case api.CodeOf(err) == api.CodeUnavailable:
		return api.JoinReply{}, fmt.Errorf("not admitted, no member of the cluster could be talked to; are they running, does their cluster.listen address reach this machine, and is the token of this cluster (with another secret they hang up)? %w", err)
	}
	return api.JoinReply{}, fmt.Errorf("not admitted: %w", err)
}

// dialsAtOnce is how many members are dialled side by side.
const dialsAtOnce = 32

// firstAnswer dials members side by side, so that those that are gone hold nobody
// up, and asks one at a time: a credential counts once. It ends with the first that
// admits, or refuses, as another would say the same.
func firstAnswer(ctx context.Context, members []api.Member, dial func(context.Context, api.Member) error,
	ask func(context.Context, api.Member) (api.JoinReply, error)) (api.JoinReply, error) {
	if len(members) == 0 {
		return api.JoinReply{}, api.Errorf(api.CodeInvalid, "the join token names no member to ask; was it copied whole?")
	}
	ctx, cancel := context.WithCancel(ctx)
	var dials sync.WaitGroup
	defer dials.Wait()
	defer cancel()
	type dialled struct {
		member api.Member
		err    error
	}
	found, turn := make(chan dialled, len(members)), make(chan struct{}, dialsAtOnce)
	for _, m := range members {
		dials.Go(func() {
			turn <- struct{}{}
			found <- dialled{m, dial(ctx, m)}
			<-turn
		})
	}
	var said, silent []error
	for range members {
		next := <-found
		problem := func(err error) error { return fmt.Errorf("peer %s (%s): %w", next.member.Name, next.member.ID, err) }
		if next.err != nil {
			silent = append(silent, problem(next.err))
			continue
		}
		reply, err := ask(ctx, next.member)
		switch api.CodeOf(err) {
		case "":
			return reply, nil
		case api.CodeUnavailable, api.CodeNoLeader, api.CodeUnknownOutcome, api.CodeRateLimited:
			said = append(said, problem(err))
		default:
			return api.JoinReply{}, problem(err)
		}
	}
	return api.JoinReply{}, errors.Join(append(said, silent...)...)
}

// askMember asks one member, and again while too many others ask it.
func askMember(ctx context.Context, client *rpc.Client, member peer.ID, request api.JoinRequest) (api.JoinReply, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	for {
		reply, err := client.AskToJoin(ctx, member, request)
		if api.CodeOf(err) == api.CodeInvalid && request.IPFS != "" {
			request.IPFS = "" // members of earlier versions refuse a request with this field
			continue
		}
		if api.CodeOf(err) != api.CodeRateLimited || !backoff.Sleep(ctx, enterFirstPause) {
			return reply, err
		}
	}
}
