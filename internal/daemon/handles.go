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

// Cluster returns the peer's in-process API. It is valid once Ready is closed.
func (d *Daemon) Cluster() *cluster.Cluster { return d.cluster }

// Adder returns the peer's adder. It is valid once Ready is closed.
func (d *Daemon) Adder() *adder.Adder { return d.adder }

// Pinset returns the peer's copy of the pinset. It is valid once Ready is closed.
func (d *Daemon) Pinset() *state.Pinset { return d.state }

// CreateToken creates a join token that is valid for ttl.
func (d *Daemon) CreateToken(ctx context.Context, ttl time.Duration) (join.TokenAnswer, error) {
	select {
	case <-d.ready:
		// The token contains the members' addresses, and this peer's may have changed at startup.
		if d.cluster.Barrier(ctx) == nil && d.cluster.Announce(ctx) == nil {
			_ = d.cluster.Barrier(ctx) // without a leader, the issuer reports the error
		}
		return d.issuer.CreateToken(ctx, ttl)
	default:
		return join.TokenAnswer{}, api.Errorf(api.CodeUnavailable, "not ready: this peer is starting")
	}
}

// Mount mounts the peer's content in a directory. An empty one means the configured directory, or / as in
// Kubo.
func (p *parts) Mount(ctx context.Context, folder string) (api.Mounts, error) {
	return p.node.Mount(ctx, folder)
}

// Unmount undoes Mount.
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

// Log returns the peer's Raft log. It is valid once Ready is closed.
func (d *Daemon) Log() *consensus.Log { return d.log }

// REST returns the REST API without authentication. It is valid once Ready is closed.
func (d *Daemon) REST() http.Handler { return d.rest }

// Listening returns the listen addresses by setting name. It is valid once Ready is closed.
func (d *Daemon) Listening() map[string][]string {
	return map[string][]string{"restapi.listen": d.rest.Addrs(), "ipfsproxy.listen": d.proxy.Addrs(), "pinsvc.listen": d.pinsvc.Addrs(),
		"ipfs.gateway_listen": d.gateway.Addrs(), "cluster.listen": addrStrings(d.seams.Addresses()), "ipfs.swarm": addrStrings(d.node.Addresses())}
}

func addrStrings(addrs []multiaddr.Multiaddr) []string {
	var out []string
	for _, addr := range addrs {
		out = append(out, addr.String())
	}
	return out
}
