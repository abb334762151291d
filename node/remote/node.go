package remote

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/worker"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

var _ contract.Node = (*Node)(nil)

// Node is an external IPFS node. Its methods are safe for concurrent use. Those that need the node
// fail with api.CodeUnavailable while it is unreachable.
type Node struct {
	*conn
	peering
	pinAudit
	userPins
	proxy

	temp       *tempPins
	ready      chan struct{}
	mfsChanged chan struct{} // capacity 1

	fetchedMu sync.Mutex
	fetched   map[string]bool // pins made by Fetch that Pin has not confirmed yet, by pinKey
}

// conn is the state that all parts of a Node share: the RPC client and the result of the last
// health check.
type conn struct {
	operations
	client
	config Config
	logger *slog.Logger
	gate   *gclock.Lock

	healthMu sync.Mutex
	health   health
}

// health is the result of the last health check.
type health struct {
	identity
	repository     string // repository ID; empty until the node has been reached
	used, capacity uint64 // repository size and limit in bytes
	err            error  // why the node is unusable, or nil
}

// New returns a Node. No request is sent before Run. logger may be nil.
func New(c Config, logger *slog.Logger) (*Node, error) {
	c = c.withDefaults()
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	client, err := newClient(c)
	if err != nil {
		return nil, err
	}
	shared := &conn{client: *client, config: c, logger: logger, gate: gclock.New()}
	shared.running = map[uint64]context.CancelCauseFunc{}
	mfsChanged := make(chan struct{}, 1)
	return &Node{
		conn:    shared,
		peering: peering{conn: shared, changed: make(chan struct{}, 1), connected: map[peer.ID]bool{}, failedAt: map[peer.ID]time.Time{}},
		pinAudit: pinAudit{conn: shared, changed: make(chan struct{}, 1), verifySem: make(chan struct{}, 1),
			seen: map[cid.Cid]uint32{}, missing: map[cid.Cid]bool{}},
		userPins:   userPins{shared},
		proxy:      proxy{conn: shared, mfsChanged: mfsChanged},
		temp:       &tempPins{linger: c.HoldFor, running: map[uint64]time.Time{}, pins: map[cid.Cid]tempPin{}},
		ready:      make(chan struct{}),
		mfsChanged: mfsChanged,
		fetched:    map[string]bool{},
	}, nil
}

func notify(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// Ready returns a channel that is closed after the first successful health check.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// ID returns the node's peer ID, or "" before it has been reached.
func (c *conn) ID() peer.ID { return c.lastHealth().id }

// Addresses returns the addresses at which other nodes can dial the node.
func (c *conn) Addresses() []multiaddr.Multiaddr { return c.lastHealth().addresses }

func (c *conn) lastHealth() health {
	c.healthMu.Lock()
	defer c.healthMu.Unlock()
	return c.health
}

// errNotChecked is the state of the node before the first health check.
var errNotChecked = errors.New("the IPFS node has not been contacted yet")

// Run checks the node's health and runs its background tasks until ctx is cancelled. It retries an
// unreachable or unusable node indefinitely.
func (n *Node) Run(ctx context.Context) error {
	return worker.Essential("external-node", n.run).Run(ctx)
}

func (n *Node) run(ctx context.Context) error {
	defer n.operations.close()
	closing, stop := context.WithCancel(ctx)
	var loops sync.WaitGroup
	defer loops.Wait()
	defer stop()
	logged := api.Code("") // code of the last logged failure
	for ctx.Err() == nil {
		err := n.checkHealth(ctx)
		worker.Report(ctx, err)
		switch {
		case ctx.Err() != nil:
		case err == nil && logged != "":
			n.logger.Info("IPFS node is available again", "node", n.config.URL)
			logged = ""
		case err != nil && logged != api.CodeOf(err):
			n.logger.Warn("IPFS node is unavailable; retrying", "err", err)
			logged = api.CodeOf(err)
		}
		select {
		case <-n.ready:
		default:
			if err != nil {
				n.operations.reject(err)
				break
			}
			n.operations.admit()
			loops.Go(func() { n.peering.run(closing) })
			loops.Go(func() { worker.Run(closing, worker.Loop("temporary-pins", n.expireTempPins)) })
			loops.Go(func() { worker.Run(closing, worker.Loop("external-pins", n.pinAudit.run)) })
			close(n.ready)
			n.logger.Info("connected to the IPFS node", "node", n.config.URL, "id", n.ID(), "version", n.lastHealth().version)
		}
		if gclock.Sleep(ctx, n.config.LookEvery) != nil {
			break
		}
	}
	return nil
}

// ping queries the node's identity within healthTimeout. That is trivial, so a node that takes
// longer is hung.
func (c *conn) ping(ctx context.Context) (identity, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, healthTimeout,
		api.Errorf(api.CodeUnavailable, "%s %w: no response within %s", c.name, api.ErrNodeAway, healthTimeout))
	defer cancel()
	found, err := c.identify(ctx)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx) // omit which request timed out
	}
	return found, err
}

func (c *conn) checkHealth(ctx context.Context) error {
	next := c.lastHealth()
	found, err := c.ping(ctx)
	if err == nil {
		err = c.inspect(ctx, found.id, &next)
	}
	if err == nil {
		next.identity = found // on failure, the last known identity is still useful
	} else if !errors.Is(err, api.ErrNodeAway) && !errors.Is(err, errBusy) {
		err = api.Errorf(api.CodeOf(err), "the IPFS node %w: %s", api.ErrNodeAway, err)
	}
	next.err = err
	c.healthMu.Lock()
	defer c.healthMu.Unlock()
	c.health = next
	return err
}

// errBusy marks a node that looks up blocks but is too slow to report its owner and size for the first
// time.
var errBusy = errors.New("is busy")

// inspect claims the node for this peer and updates the repository's ID and size. Kubo answers late
// while a user's slow command, such as 'ipfs pin ls CID', holds a lock. If it still looks up
// blocks, it is busy rather than down, and its last answers stay valid.
func (c *conn) inspect(ctx context.Context, id peer.ID, state *health) error {
	known, wait := id == state.id && state.repository != "", healthTimeout
	if !known {
		wait = c.quickTimeout
	}
	late, err := c.unlessBusy(ctx, wait, func(ctx context.Context) error {
		repository, err := c.takeOwnership(ctx, c.config.Owner)
		if api.CodeOf(err) == api.CodeConflict {
			state.repository = ""
		}
		if err != nil {
			return err
		}
		if known {
			state.repository = repository
		}
		var size struct{ RepoSize, StorageMax uint64 }
		if err := c.quickCall(ctx, "repo/stat", nil, options{"size-only": true}, &size); err != nil {
			return err
		}
		state.repository, state.used, state.capacity = repository, size.RepoSize, size.StorageMax
		return nil
	})
	if err == nil && late && !known {
		return api.Errorf(api.CodeUnavailable, "%s %w: it did not report its pins and size within %s; still waiting", c.name, errBusy,
			wait).Because(api.ReasonTimeout)
	}
	return err
}

// unlessBusy runs request for at most wait. After a timeout it sets late, and returns no error if
// the node still looks up blocks, which takes no lock: the node is then busy rather than down.
func (c *conn) unlessBusy(ctx context.Context, wait time.Duration, request func(context.Context) error) (late bool, err error) {
	deadline := time.Now().Add(wait)
	short, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	// Compare with the clock: a timeout inside request may fire at the same instant, before this one.
	if err := request(short); err == nil || time.Now().Before(deadline) {
		return false, err
	}
	// A random CID is in no cache, so the node has to access its disk.
	absent, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum([]byte(rand.Text()))
	if err != nil {
		return true, err
	}
	probe, cancel := context.WithTimeoutCause(ctx, healthTimeout,
		api.Errorf(api.CodeUnavailable, "%s %w: it did not look up a block within %s", c.name, api.ErrNodeAway, healthTimeout))
	defer cancel()
	err = c.quickCall(probe, "block/stat", []string{absent.String()}, options{"offline": true}, nil)
	if api.CodeOf(err) == api.CodeNotFound {
		return true, nil
	}
	return true, err
}

// healthy returns the last health check, and an error if the node is unusable.
func (c *conn) healthy() (health, error) {
	now := c.lastHealth()
	if now.err == nil && now.repository == "" {
		now.err = errNotChecked
	}
	return now, now.err
}

// Stats returns the statistics that are known without calling the node.
func (n *Node) Stats() contract.Stats { return contract.Stats{Connected: n.peering.Connected()} }

// Announcing returns nil: an external node reports its progress in announcing CIDs in its own metrics.
func (n *Node) Announcing(context.Context) *contract.Announcing { return nil }

// Conditions returns no alerts; the peer's health reports cover an unreachable node.
func (n *Node) Conditions() []api.Condition { return nil }
