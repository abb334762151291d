package daemon

import (
	"context"
	"net/http"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpserver"
	"github.com/holdfast-ipfs/holdfast/internal/replica/spread"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Cluster returns the peer's in-process API. It is valid once Ready is closed.
func (d *Daemon) Cluster() *cluster.Cluster { return d.cluster }

// Adder returns the component that turns files into blocks and pins them. It is valid once Ready is closed.
func (d *Daemon) Adder() *adder.Adder { return d.adder }

// Pinset returns the peer's copy of the pinset. It is valid once Ready is closed.
func (d *Daemon) Pinset() *state.Pinset { return d.state }

// ReadMembers starts a read of related blocks from the other members. It is valid once the node runs.
func (d *Daemon) ReadMembers() contract.Reading { return d.blockSources().NewSession() }

// CreateToken creates a join token that is valid for ttl.
func (d *Daemon) CreateToken(ctx context.Context, ttl time.Duration) (join.IssuedToken, error) {
	select {
	case <-d.ready:
		// The token contains the members' addresses, and this peer's may have changed at startup.
		if d.cluster.Barrier(ctx) == nil && d.cluster.Announce(ctx) == nil {
			_ = d.cluster.Barrier(ctx) // without a leader, the issuer reports the error
		}
		issuer := d.issuer
		issuer.Info.Secret = d.secrets.Current()
		return issuer.CreateToken(ctx, ttl)
	default:
		return join.IssuedToken{}, api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
	}
}

// Mount mounts the peer's content in dir, which defaults to the ipfs.mount setting or, as in Kubo, /.
func (d *Daemon) Mount(ctx context.Context, dir string) (api.Mounts, error) {
	return d.node.Mount(ctx, dir)
}

// Unmount unmounts the file systems that Mount created.
func (d *Daemon) Unmount(ctx context.Context) error { return d.node.Unmount(ctx) }

// Leave drains this peer and removes it from the cluster. With a pod, it does so only if the pod
// was scaled down. stays is the reason if the peer remains a member.
func (d *Daemon) Leave(ctx context.Context, pod *kube.Pod, progress func(api.Drain)) (stays string, err error) {
	departure := join.Departure{Progress: progress}
	if pod != nil {
		departure.ScaledDown = pod.ScaledDown
	}
	return d.membership.DepartWhenReady(ctx, departure, d.ready, func() join.Drainer { return d.cluster })
}

// Reload calls load and applies those of its settings that can change without a restart. It may be
// called at any time.
func (d *Daemon) Reload(load func() (config.Config, error)) { d.settings.Reload(load) }

// RecordSources records whether each setting in use came from a default, the file, a variable or a
// flag, for Settings to show.
func (d *Daemon) RecordSources(loaded config.Effective) { d.settings.RecordSources(loaded) }

// Settings returns the settings in use.
func (d *Daemon) Settings() admin.Settings { return d.settings.Describe() }

// Log returns the peer's Raft log. It is valid once Ready is closed.
func (d *Daemon) Log() *consensus.Log { return d.log }

// REST returns the REST API without authentication. It refuses API tokens, whose holders must not
// get full access. It is valid once Ready is closed.
func (d *Daemon) REST() http.Handler { return httpserver.Embedded(d.rest) }

// Listening returns the listen addresses by setting name. It is valid once Ready is closed.
func (d *Daemon) Listening() map[string][]string {
	return map[string][]string{
		"restapi.listen":      d.rest.Addrs(),
		"ipfsproxy.listen":    d.proxy.Addrs(),
		"pinsvc.listen":       d.pinsvc.Addrs(),
		"ipfs.gateway_listen": d.gateway.Addrs(),
		"cluster.listen":      addrStrings(d.seams.Addresses()),
		"ipfs.swarm":          addrStrings(d.node.Addresses()),
	}
}

func addrStrings(addrs []multiaddr.Multiaddr) []string {
	var out []string
	for _, addr := range addrs {
		out = append(out, addr.String())
	}
	return out
}

// WaitMembers waits until the given peers are members and up, and enough of them are voters.
func (d *Daemon) WaitMembers(ctx context.Context, ids []peer.ID) error {
	for {
		changed := d.monitor.Changed()
		if membersReady(d.monitor.View(), d.log.Members(), ids, d.opts.Config.Voters, d.opts.Config.SpreadBy) {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(100 * time.Millisecond): // membership changes have no notification
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

func membersReady(view []api.PeerView, members []api.RaftMember, ids []peer.ID, wanted int, tags spread.Tags) bool {
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
	}
	var peers []int
	for _, id := range ids {
		up := slices.IndexFunc(view, func(v api.PeerView) bool { return v.Report.Peer == id && v.State == api.PeerUp })
		if peers = append(peers, up); up < 0 || !slices.ContainsFunc(members, func(m api.RaftMember) bool { return m.ID == id }) {
			return false
		}
	}
	domains := spread.New(tags, len(view), func(i int) map[string]string { return view[i].Report.Tags })
	return voters >= len(domains.Voters(peers, 0, wanted))
}
