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
)

const (
	protocol = "/holdfast/names/1.0.0"
	// askTime is how long one node may take to answer. It holds up who looks for a name.
	askTime = time.Second
	// maxMessage is what a message may take: a record has 10 KiB at most, and text
	// makes a third more of it.
	maxMessage = 32 << 10
)

// message asks a node for the record that it has of a key, or brings it one. The answer
// has the record that was asked for, if there is one.
type message struct {
	Key    []byte
	Record []byte `json:",omitempty"`
}

// Cluster is what a node knows of the others.
type Cluster struct {
	// Has says whether a node is one of the cluster's. Nobody else is asked or heard.
	Has func(peer.ID) bool
	// Begin admits a request of another node, until the own one closes.
	Begin  func() (ctx context.Context, done func(), err error)
	Logger *slog.Logger
}

// validator tells true records from others, and new ones from old ones.
type validator interface {
	Validate(key string, record []byte) error
	Select(key string, records [][]byte) (int, error)
}

// Router is the routing of a node without a DHT. It finds no content and no peers. What
// it is told of names is on the disk, so that it outlives who has told it.
type Router struct {
	routing.Routing // to nobody
	kept            routing.ValueStore
	published       ds.Datastore
	valid           validator
	host            host.Host
	cluster         Cluster
	keeping         chan struct{} // has room for who writes records, one at a time
	forgot          time.Time     // when records that have ended were looked for, or the start
}

// Option makes a router for Kubo. Records are kept where its DHT keeps them, which finds
// them when routing is turned on.
func Option(cluster Cluster) libp2p.RoutingOption {
	return func(args libp2p.RoutingOptionArgs) (routing.Routing, error) {
		nobody, err := libp2p.NilRouterOption(args)
		if err != nil {
			return nil, err
		}
		r := &Router{Routing: nobody, kept: offline.NewOfflineRouter(kuborouting.DHTValueDatastore(args.Datastore), args.Validator),
			published: args.Datastore, valid: args.Validator, host: args.Host, cluster: cluster, keeping: make(chan struct{}, 1), forgot: time.Now()}
		r.host.SetStreamHandler(protocol, r.serve)
		return r, nil
	}
}

// PutValue keeps a record here and on the nodes that are connected. Others get it when
// they look for it, or when it is published again, which the node does every few hours.
func (r *Router) PutValue(ctx context.Context, key string, record []byte, _ ...routing.Option) error {
	if err := r.keep(ctx, key, record); err != nil {
		return err
	}
	r.ask(ctx, message{Key: []byte(key), Record: record})
	return nil
}

// GetValue returns the newest record that any connected node has.
func (r *Router) GetValue(ctx context.Context, key string, options ...routing.Option) ([]byte, error) {
	var records [][]byte
	own, err := r.kept.GetValue(ctx, key, options...)
	if err == nil {
		records = append(records, own)
	}
	for _, record := range r.ask(ctx, message{Key: []byte(key)}) {
		if r.valid.Validate(key, record) == nil {
			records = append(records, record)
		}
	}
	if len(records) == 0 {
		return nil, err
	}
	newest, err := r.valid.Select(key, records)
	if err != nil {
		return nil, err
	}
	if own == nil || newest > 0 {
		// The others may be gone when it is asked for again.
		if err := r.keep(ctx, key, records[newest]); err != nil {
			r.cluster.Logger.Debug("a name is found and not kept", "err", err)
		}
	}
	return records[newest], nil
}

// SearchValue returns what GetValue does.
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

// keep stores a record that is valid and not older than the one here. It also becomes the
// last one that this node has published: if it has the name's key, it goes on from there,
// and signs the record again before it ends. One record is written after the other, or an
// older one could be the last in one of both places.
func (r *Router) keep(ctx context.Context, key string, record []byte) error {
	select {
	case r.keeping <- struct{}{}:
		defer func() { <-r.keeping }()
	case <-ctx.Done():
		return ctx.Err()
	}
	r.forget(ctx)
	before, _ := r.kept.GetValue(ctx, key) // none, or one that has ended, is not the same
	if err := r.kept.PutValue(ctx, key, record); err != nil {
		return err
	}
	name, err := ipns.NameFromRoutingKey([]byte(key))
	if err != nil {
		return nil // a public key
	}
	at := namesys.IpnsDsKey(name)
	if last, err := r.published.Get(ctx, at); err == nil && bytes.Equal(last, record) && bytes.Equal(before, record) {
		return nil // whoever sends it again and again costs no writes
	}
	return errors.Join(r.published.Put(ctx, at, record), r.published.Sync(ctx, at))
}

// ask sends a message to all nodes of the cluster that are connected, and returns the
// records that they answer with.
func (r *Router) ask(ctx context.Context, m message) (records [][]byte) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var mu sync.Mutex
	var asked sync.WaitGroup
	for _, id := range r.host.Network().Peers() {
		if !r.cluster.Has(id) {
			continue
		}
		asked.Go(func() {
			answer, err := r.send(ctx, id, m)
			if err != nil { // one of an older version does not know the protocol
				r.cluster.Logger.Debug("a node was not asked for a name", "node", id, "err", err)
				return
			}
			if len(answer.Record) > 0 {
				mu.Lock()
				defer mu.Unlock()
				records = append(records, answer.Record)
			}
		})
	}
	asked.Wait()
	return records
}

func (r *Router) send(ctx context.Context, to peer.ID, m message) (answer message, err error) {
	s, err := r.host.NewStream(network.WithNoDial(ctx, "names are asked for where there is a connection"), to, protocol)
	if err != nil {
		return answer, err
	}
	defer s.Reset() // does nothing to a stream that ended in order
	deadline, _ := ctx.Deadline()
	if err := s.SetDeadline(deadline); err != nil {
		return answer, err
	}
	if err := json.NewEncoder(s).Encode(m); err != nil {
		return answer, err
	}
	if err := json.NewDecoder(io.LimitReader(s, maxMessage)).Decode(&answer); err != nil {
		return answer, fmt.Errorf("read the answer: %w", err)
	}
	return answer, s.Close()
}

// serve answers one message of another node.
func (r *Router) serve(s network.Stream) {
	ctx, done, err := r.cluster.Begin()
	if err != nil || !r.cluster.Has(s.Conn().RemotePeer()) {
		if err == nil {
			done()
		}
		_ = s.Reset()
		return
	}
	defer done()
	if err := r.answer(ctx, s); err != nil {
		r.cluster.Logger.Debug("a node that asked for a name was not answered", "node", s.Conn().RemotePeer(), "err", err)
		_ = s.Reset()
	}
}

func (r *Router) answer(ctx context.Context, s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(askTime)); err != nil {
		return err
	}
	var m message
	if err := json.NewDecoder(io.LimitReader(s, maxMessage)).Decode(&m); err != nil {
		return err
	}
	answer := message{Key: m.Key}
	if len(m.Record) > 0 {
		if err := r.keep(ctx, string(m.Key), m.Record); err != nil {
			return err
		}
	} else if own, err := r.kept.GetValue(ctx, string(m.Key)); err == nil {
		answer.Record = own
	}
	return errors.Join(json.NewEncoder(s).Encode(answer), s.Close())
}
