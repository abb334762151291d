package outsiders

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	ds "github.com/ipfs/go-datastore"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

const (
	// enough is the number of connected outsiders in the public DHT at which dialling stops, as in Kubo.
	enough = 4
	// checkInterval is also the first delay between two rounds of dials. It doubles up to maxDelay.
	checkInterval = time.Second
	maxDelay      = 30 * time.Second
	dialTimeout   = 15 * time.Second
	// maxDials limits the nodes that a round takes from memory, and those that it takes from members.
	// libp2p queues dials beyond 160 addresses, including those to members.
	maxDials = 8
)

// DHT is the node's pair of DHTs.
type DHT interface {
	// Servers lists the routing tables of the public DHT and of the one for the local network.
	Servers() (public, local []peer.ID)
	// Refresh starts to look for more servers.
	Refresh()
}

// Keeper dials outsiders while the node has too few: the bootstrap nodes, those that it remembers, and those
// to which other members are connected. All fields are required.
type Keeper struct {
	Host     host.Host
	DHT      DHT
	IsMember func(peer.ID) bool
	// Bootstrap returns the current list. While that is empty, the Keeper dials nobody.
	Bootstrap func() []peer.AddrInfo
	// Dial connects to a node, even if an earlier dial has failed.
	Dial   func(context.Context, peer.AddrInfo) error
	Store  ds.Datastore
	Key    ds.Key // of the remembered nodes, in the format of Kubo's backup bootstrap peers
	Logger *slog.Logger
}

// Run dials, remembers and shares outsiders until ctx ends.
func (k Keeper) Run(ctx context.Context) {
	k.Host.SetStreamHandler(protocol, k.serve)
	defer k.Host.RemoveStreamHandler(protocol)
	var dials sync.WaitGroup
	defer dials.Wait()
	known := k.load(ctx)
	var rounds schedule
	var joined bool
	for running := true; running; running = backoff.Poll(ctx, checkInterval) {
		ids, public := k.connected()
		k.remember(ctx, known, ids)
		if len(ids) > 0 && !joined {
			k.DHT.Refresh() // with more than ten members in its table, the DHT would wait for ten minutes
		}
		joined = len(ids) > 0
		if bootstrap := k.Bootstrap(); public < enough && len(bootstrap) > 0 && rounds.due(bootstrap) {
			k.dialAll(ctx, &dials, bootstrap)
			k.dialAll(ctx, &dials, k.choose(known.nodes))
			dials.Go(func() { k.dialAll(ctx, &dials, k.choose(k.askMembers(ctx))) })
		}
	}
	ids, _ := k.connected()
	known.update(k.describe(ids))
	k.save(context.WithoutCancel(ctx), known)
}

// connected returns the connected outsiders that are DHT servers. The first public of them are in the public DHT.
func (k Keeper) connected() (ids []peer.ID, public int) {
	add := func(servers []peer.ID) {
		for _, id := range servers {
			if !k.IsMember(id) && k.isConnected(id) && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	wan, lan := k.DHT.Servers()
	add(wan)
	public = len(ids)
	add(lan)
	return ids, public
}

func (k Keeper) isConnected(id peer.ID) bool {
	return k.Host.Network().Connectedness(id) == network.Connected
}

// choose returns up to maxDials of the nodes that are disconnected outsiders.
func (k Keeper) choose(nodes []peer.AddrInfo) []peer.AddrInfo {
	return sample(slices.DeleteFunc(slices.Clone(nodes), func(node peer.AddrInfo) bool { return k.IsMember(node.ID) || k.isConnected(node.ID) }))
}

// sample shuffles items, and returns up to maxDials of them.
func sample[T any](items []T) []T {
	rand.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
	return items[:min(len(items), maxDials)]
}

func (k Keeper) dialAll(ctx context.Context, dials *sync.WaitGroup, nodes []peer.AddrInfo) {
	for _, node := range nodes {
		if node.ID == k.Host.ID() || k.isConnected(node.ID) {
			continue
		}
		dials.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, dialTimeout)
			defer cancel()
			if err := k.Dial(ctx, node); err != nil {
				k.Logger.Debug("could not connect to a node outside the cluster", "peer", node.ID, "error", err)
			}
		})
	}
}

// schedule spaces the rounds of dials.
type schedule struct {
	last      time.Time
	delay     time.Duration
	bootstrap []peer.AddrInfo // of the last round
}

// due reports whether a round starts now. A new bootstrap list or a time without rounds resets the delay.
func (s *schedule) due(bootstrap []peer.AddrInfo) bool {
	same := slices.EqualFunc(bootstrap, s.bootstrap, func(a, b peer.AddrInfo) bool { return a.String() == b.String() })
	switch waited := time.Since(s.last); {
	case !same || waited > 2*maxDelay:
		s.delay = checkInterval
	case waited < s.delay:
		return false
	default:
		s.delay = min(2*s.delay, maxDelay)
	}
	s.last, s.bootstrap = time.Now(), bootstrap
	return true
}
