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

// ByToken asks the members listed in a join token to admit this peer, and saves the cluster's
// secret, members and restrictions in dir; the caller must then load its settings again.
// It is idempotent for the same token and identity.
func ByToken(ctx context.Context, dir string, token Token, identity datadir.Identity, c config.Config, version api.Version) error {
	info := datadir.ClusterInfo{ID: token.ClusterID}
	var err error
	if info.Secret, err = hex.DecodeString(token.Secret); err != nil || len(info.Secret) != 32 {
		return api.Errorf(api.CodeInvalid, "the join token is corrupt: its secret is not 64 hexadecimal digits")
	}
	h, err := openSwarm(identity, info.Secret, c, version)
	if err != nil {
		return err
	}
	defer h.Close()
	request, err := newJoinRequest(h, identity, c, version, token.Credential)
	if err != nil {
		return err
	}
	request.ClusterID, request.IPFS = token.ClusterID, nodeID(c, dir)
	reply, err := requestJoin(ctx, h, token, request)
	if err != nil {
		return err
	}
	if err := inherit(ctx, dir, h, c, reply); err != nil {
		return err
	}
	info.Seeds = reply.Members
	return info.Save(dir)
}

// nodeID returns the ID in the peer's IPFS repository, or "" if there is no readable one.
func nodeID(c config.Config, dir string) string {
	var kubo struct{ Identity struct{ PeerID peer.ID } }
	data, err := os.ReadFile(filepath.Join(c.Repository(dir), "config"))
	if c.IPFSNode != "" || err != nil || json.Unmarshal(data, &kubo) != nil {
		return ""
	}
	return kubo.Identity.PeerID.String()
}

// maxConnections is the connection limit of the temporary libp2p host with which a peer requests admission.
const maxConnections = 64

// openSwarm opens a temporary libp2p host in the members' private network, to request admission or
// membership status.
func openSwarm(identity datadir.Identity, secret []byte, c config.Config, version api.Version) (host.Host, error) {
	return swarm.Open(swarm.Config{Key: identity.Key, Secret: secret, Listen: c.ClusterListen, Announce: c.ClusterAnnounce,
		Connections: maxConnections, Version: version.Version})
}

func newJoinRequest(h host.Host, identity datadir.Identity, c config.Config, version api.Version, credential string) (api.JoinRequest, error) {
	addresses, err := peer.AddrInfoToP2pAddrs(&peer.AddrInfo{ID: identity.ID, Addrs: h.Addrs()})
	addresses = addresses[:min(len(addresses), api.MaxMemberAddresses)]
	return api.JoinRequest{Credential: credential, Version: version.Version, Protocol: api.RPCProtocol, Time: time.Now(),
		Inherits: true, InheritsDefaults: true,
		Member: api.Member{ID: identity.ID, Name: c.PeerName, Addresses: addresses, CommandVersion: state.CommandVersion}}, err
}

// requestJoin sends the request to the token's members as they become reachable.
func requestJoin(ctx context.Context, h host.Host, token Token, request api.JoinRequest) (api.JoinReply, error) {
	var members []api.Member
	for _, seed := range token.Members {
		member, err := seed.Member()
		if err != nil {
			return api.JoinReply{}, fmt.Errorf("the join token is corrupt: %w", err)
		}
		members = append(members, member)
	}
	client := rpc.NewClient(rpc.NewTransport(h))
	dial := func(ctx context.Context, m api.Member) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		if err := swarm.ConnectAsGuest(ctx, h, m); err != nil {
			return api.Errorf(api.CodeUnavailable, "cannot connect: %w", err)
		}
		return nil
	}
	reply, err := firstReply(ctx, members, dial, func(ctx context.Context, m api.Member) (api.JoinReply, error) {
		return callMember(ctx, client, m.ID, request)
	})
	if err != nil {
		return api.JoinReply{}, notAdmitted(err)
	}
	return reply, nil
}

// notAdmitted explains an error of firstReply, which has one cause per member, in the order of their replies.
// One reply does not prove that the token is current: a removed peer still accepts the old secret.
func notAdmitted(err error) error {
	if !errors.Is(err, api.ErrUnavailable) && api.CodeOf(err) != api.CodeUnavailable {
		return fmt.Errorf("not admitted: %w", err)
	}
	return fmt.Errorf("not admitted: cluster members could not be reached; check that they are running, that their cluster.listen "+
		"address is reachable from this machine, and that the token is from this cluster and newer than its last 'secret rotate' "+
		"('cluster-service token create' makes a new one): %w", err)
}

const maxDials = 32

// firstReply dials members concurrently, so that dead ones cause no delay, but calls one at a time,
// because a credential is single-use. The first admission or permanent refusal ends it.
func firstReply(ctx context.Context, members []api.Member, dial func(context.Context, api.Member) error,
	ask func(context.Context, api.Member) (api.JoinReply, error)) (api.JoinReply, error) {
	if len(members) == 0 {
		return api.JoinReply{}, api.Errorf(api.CodeInvalid, "the join token lists no members; was it copied completely?")
	}
	ctx, cancel := context.WithCancel(ctx)
	var dials sync.WaitGroup
	defer dials.Wait()
	defer cancel()
	type dialled struct {
		member api.Member
		err    error
	}
	found, slots := make(chan dialled, len(members)), make(chan struct{}, maxDials)
	for _, m := range members {
		dials.Go(func() {
			slots <- struct{}{}
			found <- dialled{m, dial(ctx, m)}
			<-slots
		})
	}
	var replied, silent []error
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
			replied = append(replied, problem(err))
		default:
			return api.JoinReply{}, problem(err)
		}
	}
	return api.JoinReply{}, errors.Join(append(replied, silent...)...)
}

// callMember calls one member, retrying while it is rate-limited.
func callMember(ctx context.Context, client *rpc.Client, member peer.ID, request api.JoinRequest) (api.JoinReply, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for {
		reply, err := client.AskToJoin(ctx, member, request)
		if api.CodeOf(err) == api.CodeInvalid && request.InheritsDefaults {
			request.InheritsDefaults = false // older members reject this field
			continue
		}
		if api.CodeOf(err) == api.CodeInvalid && request.Inherits {
			request.Inherits = false // likewise
			continue
		}
		if api.CodeOf(err) == api.CodeInvalid && request.IPFS != "" {
			request.IPFS = "" // and still older ones this
			continue
		}
		if api.CodeOf(err) != api.CodeRateLimited || !backoff.Sleep(ctx, minBackoff) {
			return reply, err
		}
	}
}
