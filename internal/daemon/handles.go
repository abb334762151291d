package daemon

import (
	"context"
	"net/http"
	"time"

	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/adder"
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/join"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/kube"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Cluster answers requests to this peer without a network between. It may be
// called once Ready is closed.
func (d *Daemon) Cluster() *cluster.Cluster { return d.cluster }

// Adder adds content through this peer. Valid once Ready is closed.
func (d *Daemon) Adder() *adder.Adder { return d.adder }

// Pinset is this peer's own copy of all pins. It may be asked once Ready is closed.
func (d *Daemon) Pinset() *state.Pinset { return d.state }

// CreateToken makes a join token that is valid for a time.
func (d *Daemon) CreateToken(ctx context.Context, ttl time.Duration) (join.TokenAnswer, error) {
	select {
	case <-d.ready:
		// The token carries the members' addresses, and this peer's may have changed at its start.
		if d.cluster.Barrier(ctx) == nil && d.cluster.Announce(ctx) == nil {
			_ = d.cluster.Barrier(ctx) // without a leader, the issuer fails and says why
		}
		return d.issuer.CreateToken(ctx, ttl)
	default:
		return join.TokenAnswer{}, api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
	}
}

// Mount shows this peer's content in a folder of its machine: "" is that of the
// settings, and / without one, as Kubo has it.
func (p *parts) Mount(ctx context.Context, folder string) (api.Mounts, error) {
	return p.node.Mount(ctx, folder)
}

// Unmount takes that away.
func (p *parts) Unmount(ctx context.Context) error { return p.node.Unmount(ctx) }

// owned is a peer as its owner has it, on its own machine.
type owned struct{ *Daemon }

// Leave takes this peer out of its cluster when others have all that it holds. Of a pod it
// does so only if that was scaled down; nil: it is in none. stays is why it stays.
func (o owned) Leave(ctx context.Context, in *kube.Pod, tell func(api.Drain)) (stays string, err error) {
	departure, patience := join.Departure{Tell: tell}, time.Duration(0)
	if in != nil {
		if stays := o.membership.WhyStay(ctx, in.ScaledDown); stays != "" {
			return stays, nil
		}
		departure.ScaledDown, patience = in.ScaledDown, startPatience
	}
	for begun := time.Now(); ; {
		select {
		case <-o.ready:
			departure.Heirs = warningHeirs{o.cluster, func(drain api.Drain) {
				for _, text := range drain.Warnings {
					o.logger.Warn(text) // the output of a preStop hook is not kept
				}
				tell(drain)
			}}
			return o.membership.Depart(ctx, departure)
		default:
		}
		if time.Since(begun) >= patience || !backoff.Sleep(ctx, time.Second) {
			return "", api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
		}
	}
}

// startPatience is how long a pod that was scaled down waits for its peer to start, which
// may have much to give away.
const startPatience = 10 * time.Minute

// Log is this peer's part in the agreement. Valid once Ready is closed.
func (d *Daemon) Log() *consensus.Log { return d.log }

// REST is the REST API for this process, which needs no credentials. Valid once
// Ready is closed.
func (d *Daemon) REST() http.Handler { return d.rest }

// Listening are the addresses at which this peer listens, by their setting. Valid
// once Ready is closed.
func (d *Daemon) Listening() map[string][]string {
	return map[string][]string{"restapi.listen": d.rest.Addrs(), "ipfsproxy.listen": d.proxy.Addrs(), "pinsvc.listen": d.pinsvc.Addrs(),
		"ipfs.gateway_listen": d.gateway.Addrs(), "cluster.listen": texts(d.seams.Addresses()), "ipfs.swarm": texts(d.node.Addresses())}
}

func texts(addrs []multiaddr.Multiaddr) []string {
	var out []string
	for _, addr := range addrs {
		out = append(out, addr.String())
	}
	return out
}
