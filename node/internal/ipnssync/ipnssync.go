package ipnssync

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/routing/offline"
	ds "github.com/ipfs/go-datastore"
	"github.com/ipfs/kubo/core/node/libp2p"
	kuborouting "github.com/ipfs/kubo/routing"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/routing"

	"github.com/holdfast-ipfs/holdfast/internal/sickness"
)

const (
	protocol = "/holdfast/names/1.0.0"
	// requestTimeout bounds a request to one node, and so the delay of a lookup.
	requestTimeout = time.Second
	// maxMessageSize allows for a record of 10 KiB, the maximum, in base64.
	maxMessageSize = 32 << 10
)

// message requests the record for Key, or delivers one if Record is set. The response to a request
// has the record, if the node has one.
type message struct {
	Key    []byte
	Record []byte `json:",omitempty"`
}

// Cluster holds the callbacks through which a Router learns the cluster's members and the node's state.
type Cluster struct {
	// Has reports whether a node belongs to the cluster. The router talks to no others.
	Has func(peer.ID) bool
	// HasOthers, if not nil, reports whether the cluster has a node besides this one.
	HasOthers func() bool
	// Connect, if not nil, tries to connect to all of the cluster's nodes. It bounds its own time.
	Connect func(context.Context)
	// Begin registers an incoming request. It fails if the node is closing.
	Begin func() (ctx context.Context, done func(), err error)
	// Lookup returns the newest record of a name that the node's routing finds.
	Lookup func(ctx context.Context, name string) ([]byte, error)
	Wall   func() time.Time // the cluster's agreed time; may be nil
	Health *sickness.Table  // the members that the DHT skips; may be nil
	Logger *slog.Logger
}

// validator validates records and selects the newest.
type validator interface {
	Validate(key string, record []byte) error
	Select(key string, records [][]byte) (int, error)
}

// Router is the routing system of a node without a DHT. It finds no content and no peers. It stores
// IPNS records on disk, so that they outlive their publisher.
type Router struct {
	routing.Routing // the null router
	records         routing.ValueStore
	published       ds.Datastore
	validator       validator
	host            host.Host
	cluster         Cluster
	writeLock       chan struct{} // serializes writes; a channel so that waiting can be cancelled
	lastPrune       time.Time     // when expired records were last deleted, or when the router was created
}

// newRouter returns a Router that answers the other members. Records are stored where Kubo's DHT
// stores them, so they remain available if the DHT is enabled later.
func newRouter(cluster Cluster, args libp2p.RoutingOptionArgs) (*Router, error) {
	null, err := libp2p.NilRouterOption(args)
	if err != nil {
		return nil, err
	}
	r := &Router{Routing: null, records: offline.NewOfflineRouter(kuborouting.DHTValueDatastore(args.Datastore), args.Validator),
		published: args.Datastore, validator: args.Validator, host: args.Host, cluster: cluster,
		writeLock: make(chan struct{}, 1), lastPrune: time.Now()}
	r.host.SetStreamHandler(protocol, r.serve)
	return r, nil
}

// PutValue stores a record on this node and the reachable members. Other members get it on lookup,
// or when the node republishes it every few hours.
func (r *Router) PutValue(ctx context.Context, key string, record []byte, _ ...routing.Option) error {
	if err := r.put(ctx, key, record); err != nil {
		return err
	}
	r.broadcast(ctx, message{Key: []byte(key), Record: record})
	return nil
}

// GetValue returns the newest record on this node or any reachable member.
func (r *Router) GetValue(ctx context.Context, key string, options ...routing.Option) ([]byte, error) {
	var records [][]byte
	local, err := r.records.GetValue(ctx, key, options...)
	if err == nil {
		records = append(records, local)
	}
	for _, record := range r.broadcast(ctx, message{Key: []byte(key)}) {
		if r.validator.Validate(key, record) == nil {
			records = append(records, record)
		}
	}
	if len(records) == 0 {
		return nil, err
	}
	newest, err := r.validator.Select(key, records)
	if err != nil {
		return nil, err
	}
	if local == nil || newest > 0 {
		// Store it, because the other nodes may be offline at the next lookup.
		if err := r.put(ctx, key, records[newest]); err != nil {
			r.cluster.Logger.Debug("cannot store a resolved IPNS record", "err", err)
		}
	}
	return records[newest], nil
}

// SearchValue sends the result of GetValue on a channel.
func (r *Router) SearchValue(ctx context.Context, key string, options ...routing.Option) (<-chan []byte, error) {
	found := make(chan []byte, 1)
	go func() {
		defer close(found)
		if record, err := r.GetValue(ctx, key, options...); err == nil {
			found <- record
		}
	}()
	return found, nil
}

// put stores a record if it is valid and not older than the stored one. It also makes it the node's
// last published record, so that a node with the name's key continues its sequence and renews it.
// Writes are serialized to keep both copies consistent.
func (r *Router) put(ctx context.Context, key string, record []byte) error {
	select {
	case r.writeLock <- struct{}{}:
		defer func() { <-r.writeLock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	r.prune(ctx)
	before, _ := r.records.GetValue(ctx, key) // an absent or expired record compares unequal below
	if err := r.records.PutValue(ctx, key, record); err != nil {
		return err
	}
	name, err := ipns.NameFromRoutingKey([]byte(key))
	if err != nil {
		return nil // the record is a public key, not an IPNS record
	}
	at := namesys.IpnsDsKey(name)
	if last, err := r.published.Get(ctx, at); err == nil && bytes.Equal(last, record) && bytes.Equal(before, record) {
		return nil // already stored, so skip the disk sync
	}
	return errors.Join(r.published.Put(ctx, at, record), r.published.Sync(ctx, at))
}

// broadcast sends m to all reachable members and returns the records in their responses.
func (r *Router) broadcast(ctx context.Context, m message) (records [][]byte) {
	if r.cluster.Connect != nil {
		r.cluster.Connect(ctx)
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var mu sync.Mutex
	var requests sync.WaitGroup
	for _, id := range r.host.Network().Peers() {
		if !r.cluster.Has(id) {
			continue
		}
		requests.Go(func() {
			response, err := r.send(ctx, id, m)
			if err != nil { // the other node may run an older release without this protocol
				r.cluster.Logger.Debug("IPNS request to a node failed", "node", id, "err", err)
				return
			}
			if len(response.Record) > 0 {
				mu.Lock()
				defer mu.Unlock()
				records = append(records, response.Record)
			}
		})
	}
	requests.Wait()
	return records
}

func (r *Router) send(ctx context.Context, to peer.ID, m message) (response message, err error) {
	s, err := r.host.NewStream(network.WithNoDial(ctx, "IPNS requests use existing connections"), to, protocol)
	if err != nil {
		return response, err
	}
	defer s.Reset() // no effect after a clean close
	deadline, _ := ctx.Deadline()
	if err := s.SetDeadline(deadline); err != nil {
		return response, err
	}
	if err := json.NewEncoder(s).Encode(m); err != nil {
		return response, err
	}
	if err := json.NewDecoder(io.LimitReader(s, maxMessageSize)).Decode(&response); err != nil {
		return response, fmt.Errorf("read IPNS response: %w", err)
	}
	return response, s.Close()
}

func (r *Router) serve(s network.Stream) {
	if !r.cluster.Has(s.Conn().RemotePeer()) {
		_ = s.Reset()
		return
	}
	ctx, done, err := r.cluster.Begin()
	if err != nil {
		_ = s.Reset()
		return
	}
	defer done()
	if err := r.handle(ctx, s); err != nil {
		r.cluster.Logger.Debug("cannot answer an IPNS request", "node", s.Conn().RemotePeer(), "err", err)
		_ = s.Reset()
	}
}

func (r *Router) handle(ctx context.Context, s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(requestTimeout)); err != nil {
		return err
	}
	var m message
	if err := json.NewDecoder(io.LimitReader(s, maxMessageSize)).Decode(&m); err != nil {
		return err
	}
	response := message{Key: m.Key}
	if len(m.Record) > 0 {
		if err := r.put(ctx, string(m.Key), m.Record); err != nil {
			return err
		}
	} else if local, err := r.records.GetValue(ctx, string(m.Key)); err == nil {
		response.Record = local
	}
	return errors.Join(json.NewEncoder(s).Encode(response), s.Close())
}
