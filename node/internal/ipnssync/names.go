package ipnssync

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/kubo/core/node/libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/holdfast-ipfs/holdfast/internal/sickness"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// lookupTimeout bounds the search of the network for a name's last record.
const lookupTimeout = 10 * time.Second

// Names lets several nodes publish one name. Boxo continues the sequence of the node's own last
// record, and resolvers ignore the result if another node has published since.
type Names struct {
	cluster Cluster
	members *Router
	network routing.ValueStore // nil without a DHT
	dhtHost *dhtHost           // likewise
}

// NewNames returns the Names of a node, which are usable once Kubo has applied Option.
func NewNames(cluster Cluster) *Names { return &Names{cluster: cluster} }

// Option returns the node's routing: network, or a Router if that is nil. With either, the node
// exchanges the records that are published in the cluster with the other members.
func (n *Names) Option(network libp2p.RoutingOption) libp2p.RoutingOption {
	return func(args libp2p.RoutingOptionArgs) (_ routing.Routing, err error) {
		if n.members, err = newRouter(n.cluster, args); err != nil || network == nil {
			return n.members, err
		}
		n.dhtHost = &dhtHost{Host: args.Host, isMember: n.cluster.Has, health: cmp.Or(n.cluster.Health, new(sickness.Table))}
		args.Host = n.dhtHost
		router, err := network(args)
		n.network = router
		return router, err
	}
}

// Put stores a record on this node, the reachable members and the network. It fails if the record is
// invalid or older than this node's. Like Kubo, it leaves a failure of the network to the next renewal.
func (n *Names) Put(ctx context.Context, key string, record []byte) error {
	if err := n.members.PutValue(ctx, key, record); err != nil || n.network == nil {
		return err
	}
	n.skipSilent(ctx, key)
	if err := n.network.PutValue(ctx, key, record); err != nil {
		n.cluster.Logger.Debug("cannot send an IPNS record to the network", "err", err)
	}
	return nil
}

// newest returns the newest record of a name among known and those of this node and the reachable
// members, or nil. Expired records count, since it may be this node's clock that is wrong.
func (n *Names) newest(ctx context.Context, name ipns.Name, known []byte) (newest []byte) {
	r, key := n.members, string(name.RoutingKey())
	found := r.broadcast(ctx, message{Key: []byte(key)})
	published, _ := r.published.Get(ctx, namesys.IpnsDsKey(name)) // an absent record fails validation
	stored, _ := r.records.GetValue(ctx, key)
	for _, record := range append(found, published, stored, known) {
		if err := r.validator.Validate(key, record); err != nil && !errors.Is(err, ipns.ErrExpiredRecord) {
			continue
		}
		if newest == nil {
			newest = record
		} else if i, err := r.validator.Select(key, [][]byte{newest, record}); err == nil && i == 1 {
			newest = record
		}
	}
	return newest
}

// connectTimeout is how long a node that has just started may take to reach another member.
const connectTimeout = 3 * time.Second

// awaitMember waits briefly for a connection to another member, which may have a newer record. It fails
// if a public node then has no connection at all, so that nobody would see its record.
func (n *Names) awaitMember(ctx context.Context) error {
	if n.cluster.HasOthers == nil || !n.cluster.HasOthers() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	swarm := n.members.host.Network()
	for !slices.ContainsFunc(swarm.Peers(), n.cluster.Has) {
		if !backoff.Sleep(ctx, 20*time.Millisecond) {
			break
		}
	}
	if n.network != nil && len(swarm.Peers()) == 0 {
		return errors.New("this IPFS node is connected to no other, so the name was not published; check its port (ipfs.swarm), or use another peer")
	}
	return nil
}

// last returns the name of a key and its newest record in the cluster or the network, if there is one.
func (n *Names) last(ctx context.Context, key crypto.PrivKey) (name ipns.Name, record []byte, err error) {
	id, err := peer.IDFromPrivateKey(key)
	if err == nil {
		err = n.awaitMember(ctx)
	}
	if err != nil {
		return name, nil, err
	}
	if name = ipns.NameFromPeer(id); n.network != nil {
		n.skipSilent(ctx, string(name.RoutingKey()))
		bounded, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		record, _ = n.cluster.Lookup(bounded, name.String()) // a new name has none
	}
	return name, n.newest(ctx, name, record), ctx.Err()
}

// expiry returns the end of a record's validity, corrected if this node's clock is behind. It is never
// made earlier, because the node would reject its own record.
func (n *Names) expiry(options []namesys.PublishOption) time.Time {
	end := namesys.ProcessPublishOptions(options).EOL
	if n.cluster.Wall == nil {
		return end
	}
	return end.Add(max(0, time.Until(n.cluster.Wall())))
}

// Publisher is the name system for users' requests.
type Publisher struct {
	namesys.NameSystem
	Names *Names
}

// Publish continues the sequence of the name's newest record. It fails unless the cluster's newest
// record then has the value.
func (p Publisher) Publish(ctx context.Context, key crypto.PrivKey, value path.Path, options ...namesys.PublishOption) error {
	members := p.Names.members
	name, last, err := p.Names.last(ctx, key)
	if err == nil && last != nil {
		err = members.published.Put(ctx, namesys.IpnsDsKey(name), last)
	}
	if err == nil {
		err = p.NameSystem.Publish(ctx, key, value, append(options, namesys.PublishWithEOL(p.Names.expiry(options)))...)
	}
	if err != nil {
		return err
	}
	newest := p.Names.newest(ctx, name, last)
	current, err := decode(newest)
	if err != nil {
		return fmt.Errorf("read back the record of %s: %w", name, err)
	}
	if !bytes.Equal(newest, last) { // the same value with an earlier expiry supersedes nothing
		err = members.PutValue(ctx, string(name.RoutingKey()), newest)
	}
	if current.value.String() != value.String() {
		return fmt.Errorf("%s points to %s, which was published at the same time; publish again to replace that", name, current.value)
	}
	return err
}

// Renewer is the name system for Kubo's republisher.
type Renewer struct {
	namesys.NameSystem
	Names *Names
}

// Publish extends the name's newest record, and ignores the value that this node last saw. It keeps
// the sequence number, so that it cannot undo an update of which it does not know.
func (r Renewer) Publish(ctx context.Context, key crypto.PrivKey, _ path.Path, options ...namesys.PublishOption) error {
	name, data, err := r.Names.last(ctx, key)
	if err != nil {
		return err
	}
	last, err := decode(data)
	if err != nil {
		return fmt.Errorf("read the record of %s: %w", name, err)
	}
	if expiry := r.Names.expiry(options); expiry.After(last.expiry) {
		renewed, err := ipns.NewRecord(key, last.value, last.sequence, expiry, last.ttl)
		if err != nil {
			return err
		}
		if data, err = ipns.MarshalRecord(renewed); err != nil {
			return err
		}
	}
	return r.Names.Put(ctx, string(name.RoutingKey()), data)
}

// fields is the content of a record.
type fields struct {
	value    path.Path
	sequence uint64
	expiry   time.Time
	ttl      time.Duration
}

func decode(data []byte) (fields, error) {
	record, err := ipns.UnmarshalRecord(data)
	if err != nil {
		return fields{}, err
	}
	value, valueErr := record.Value()
	sequence, sequenceErr := record.Sequence()
	expiry, expiryErr := record.Validity()
	ttl, ttlErr := record.TTL()
	return fields{value, sequence, expiry, ttl}, errors.Join(valueErr, sequenceErr, expiryErr, ttlErr)
}
