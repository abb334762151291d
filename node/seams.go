package node

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"
	"path/filepath"

	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/namesys/republisher"
	"github.com/ipfs/boxo/peering"
	ds "github.com/ipfs/go-datastore"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/ipfs/kubo/repo"
	kuborouting "github.com/ipfs/kubo/routing"
	record "github.com/libp2p/go-libp2p-record"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"
	madns "github.com/multiformats/go-multiaddr-dns"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/scratch"
	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// With seams, Kubo is built offline on a repository that has only its datastore on disk, and is then
// given the host and the bitswap of the seams.

// useSeams makes the node run on s, and creates the repository there unless it exists.
func (n *Node) useSeams(s *nodeseam.Seams) error {
	n.seams, n.recovery = s, blockrepo.NewRecovery(s.FS, n.config.Dir, n.logger)
	n.gc.batchSize, n.gc.marksLimit = cmp.Or(s.Limits.GCBatch, n.gc.batchSize), s.Limits.GCMarks
	n.scratch = scratch.NewDir(s.FS, filepath.Join(n.config.Dir, scratchDir))
	n.peers.setSelfID(s.Host.ID())
	if err := cmp.Or(registerDatastores(), n.scratch.Clear()); err != nil {
		return err
	}
	spec, err := n.config.newSpecFile()
	if err != nil {
		return err
	}
	if err := atomicfile.MakeDir(s.FS, n.config.Dir); err != nil {
		return err
	}
	if err := atomicfile.Replace(s.FS, filepath.Join(n.config.Dir, specFile), spec); err != nil {
		return err
	}
	return blockrepo.ConfigureDisks(s.FS, n.config.Dir, s.Host.ID().String(), n.config.Disks)
}

// seamRepo is a Kubo repository whose config is in memory.
type seamRepo struct{ *repo.Mock }

// GetStorageUsage returns the size of the datastore.
func (r seamRepo) GetStorageUsage(ctx context.Context) (uint64, error) { return ds.DiskUsage(ctx, r.D) }

// openSeamRepo is openRepo on the seams.
func (n *Node) openSeamRepo(ctx context.Context) (*overlaidRepo, *blockrepo.Space, error) {
	s := n.seams
	key, err := crypto.MarshalPrivateKey(s.Key)
	if err != nil {
		return nil, nil, err
	}
	k, err := n.config.newKuboConfig(kuboconfig.Identity{PeerID: s.Host.ID().String(), PrivKey: base64.StdEncoding.EncodeToString(key)})
	if err != nil {
		return nil, nil, err
	}
	store, err := blockrepo.OpenOn(s.FS, filepath.Join(n.config.Dir, "pebbleds"), s.Limits)
	if err != nil {
		return nil, nil, fmt.Errorf("open IPFS repository %s: %w", n.config.Dir, err)
	}
	r, space, err := overlayRepo(ctx, seamRepo{&repo.Mock{C: *k, D: store, K: s.Keys}}, n.config, n.recovery, n.damageFound, n.logger)
	if err == nil {
		r.keys = s.Keys
		space.MeasureOn(s.FS)
	}
	return r, space, err
}

// beforeWrite calls the seam of that name, if there is one.
func (o *openNode) beforeWrite() {
	if own, _ := o.core.Repo.(extendedRepo); own.seams != nil && own.seams.BeforeWrite != nil {
		own.seams.BeforeWrite()
	}
}

// seamExchange decorates the exchange of Kubo's block service.
func seamExchange(r repo.Repo, base exchange.Interface) exchange.Interface {
	if own, _ := r.(extendedRepo); own.seams != nil {
		return own.seams.Bitswap
	}
	return base
}

// seamRouting decorates Kubo's routing. With seams it is that of a node without a DHT.
func seamRouting(r repo.Repo, validator record.Validator, base kuborouting.ProvideManyRouter) (kuborouting.ProvideManyRouter, error) {
	own, _ := r.(extendedRepo)
	if own.seams == nil {
		return base, nil
	}
	members, err := own.names.Option(nil)(libp2p.RoutingOptionArgs{Host: own.seams.Host, Datastore: r.Datastore(), Validator: validator})
	return providesNothing{members}, err
}

type providesNothing struct{ routing.Routing }

// ProvideMany does nothing, because there is no DHT.
func (providesNothing) ProvideMany(context.Context, []multihash.Multihash) error { return nil }

// closeFunc is a function as an io.Closer.
type closeFunc func()

// Close calls f.
func (f closeFunc) Close() error {
	f()
	return nil
}

// attachSeams gives an offline Kubo the parts that it has when it is online. It resolves no DNS name.
func (n *Node) attachSeams(o *openNode) {
	kubo, s := o.core, n.seams
	noDNS, _ := madns.NewResolver(madns.WithDefaultResolver(&madns.MockResolver{})) // the option never fails
	*kubo.DNSResolver = *noDNS                                                      // the name system has the pointer
	kubo.IsOnline, kubo.PeerHost = true, s.Host
	kubo.Peering, kubo.Reporter = peering.NewPeeringService(s.Host), metrics.NewBandwidthCounter()
	kubo.Bootstrapper = closeFunc(republisher.NewRepublisher(kubo.Namesys, o.store, s.Key, s.Keys).Run())
	o.bitswap, o.bitswapPeers = s.Bitswap, newBitswapPeers(s.Host.Network(), keepsPeers{})
	o.remind = s.Remind
	s.Opened(seamView{node: n, served: kubo.Blockstore})
}

// keepsPeers stands for a bitswap client that never drops a connected peer.
type keepsPeers struct{}

func (keepsPeers) PeerConnected(peer.ID)    {}
func (keepsPeers) PeerDisconnected(peer.ID) {}
