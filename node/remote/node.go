package remote

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

var _ contract.Node = (*Node)(nil)

// Node is an IPFS node that runs elsewhere. Its methods may be called by anybody at any
// time; what needs the node is unavailable while that is not reached.
type Node struct {
	*link
	pinning
	fetching
	writing
	looking
	neighbours
	userPins
	serving
	repository
	survey
	ready chan struct{}
}

// link is what all parts work with: the way to the node, and what was last heard of it.
type link struct {
	operations
	client
	config Config
	logger *slog.Logger
	gate   *gclock.Gate

	heardMu sync.Mutex
	heard   heard
}

// heard is how the node was when it was last asked.
type heard struct {
	greeting
	repository string // its ID; "": the node was never reached
	used, most uint64 // bytes
	away       error  // why it cannot be used; nil: it can
}

// New makes a node; nothing is sent before Run. The logger may be nil.
func New(c Config, logger *slog.Logger) (*Node, error) {
	c = c.withDefaults()
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	way, err := newClient(c)
	if err != nil {
		return nil, err
	}
	l := &link{operations: operations{running: map[uint64]context.CancelCauseFunc{}}, client: *way, config: c, logger: logger, gate: gclock.New()}
	n := &Node{link: l, ready: make(chan struct{})}
	held := &holding{linger: c.HoldFor, working: map[uint64]time.Time{}, held: map[cid.Cid]held{}}
	n.survey = survey{link: l, changed: make(chan struct{}, 1), seen: map[cid.Cid]uint32{}, gone: map[cid.Cid]bool{}, turn: make(chan struct{}, 1)}
	n.pinning = pinning{link: l, held: held, survey: &n.survey, fetched: map[string]bool{}}
	n.writing = writing{link: l, pins: &n.pinning, held: held}
	n.looking = looking{link: l, pins: &n.pinning, missed: &atomic.Int64{}}
	n.neighbours = neighbours{link: l, changed: make(chan struct{}, 1), connected: map[peer.ID]bool{}, missed: map[peer.ID]time.Time{}}
	n.fetching = fetching{link: l, pins: &n.pinning, blocks: &n.writing, looks: &n.looking, others: &n.neighbours}
	n.userPins, n.repository = userPins{link: l, pins: &n.pinning}, repository{link: l, changed: make(chan struct{}, 1)}
	n.serving = serving{link: l, repository: &n.repository}
	return n, nil
}

// Ready is closed when the node was reached for the first time.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// ID is the node's own; "" before it was reached.
func (l *link) ID() peer.ID { return l.now().id }

// Addresses are where other nodes can dial it.
func (l *link) Addresses() []multiaddr.Multiaddr { return l.now().addresses }

func (l *link) now() heard {
	l.heardMu.Lock()
	defer l.heardMu.Unlock()
	return l.heard
}

// errNotAsked is what stands for an answer before the first.
var errNotAsked = errors.New("it was not asked yet")

// Run keeps in touch with the node until ctx ends. A node that is not reached, or cannot
// be used, is asked again and again.
func (n *Node) Run(ctx context.Context) error {
	defer n.operations.close()
	closing, stop := context.WithCancel(ctx)
	var loops sync.WaitGroup
	defer loops.Wait()
	defer stop()
	told := api.Code("") // why the node cannot be used, as last logged
	for look := 0; ctx.Err() == nil; look++ {
		err := n.look(ctx)
		switch {
		case ctx.Err() != nil:
		case err == nil && told != "":
			n.logger.Info("the IPFS node is back", "node", n.config.URL)
			told = ""
		case err != nil && told != api.CodeOf(err):
			n.logger.Warn("the IPFS node cannot be used; it is asked again and again", "err", err)
			told = api.CodeOf(err)
		}
		select {
		case <-n.ready:
		default:
			if err != nil {
				n.operations.wait(err)
				break
			}
			n.operations.admit()
			loops.Go(func() { n.neighbours.run(closing) })
			loops.Go(func() { n.writing.run(closing) })
			loops.Go(func() { n.survey.run(closing) })
			close(n.ready)
			n.logger.Info("the IPFS node is reached", "node", n.config.URL, "id", n.ID(), "version", n.now().version)
		}
		if gclock.Sleep(ctx, n.config.LookEvery) != nil {
			break
		}
	}
	return nil
}

// greetSoon is greet, which costs the node nothing: one that does not answer soon hangs.
func (l *link) greetSoon(ctx context.Context) (greeting, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, lookTime, api.Errorf(api.CodeUnavailable, "%s %w: it has not answered within %s", l.name, api.ErrNodeAway, lookTime))
	defer cancel()
	found, err := l.greet(ctx)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx) // without the request that it has met
	}
	return found, err
}

// look asks the node who and how it is.
func (l *link) look(ctx context.Context) error {
	next := l.now()
	found, err := l.greetSoon(ctx)
	if err == nil {
		err = l.inspect(ctx, found.id, &next)
	}
	if err == nil {
		next.greeting = found // else who it was is still of use
	} else if !errors.Is(err, api.ErrNodeAway) && !errors.Is(err, errBusy) {
		err = api.Errorf(api.CodeOf(err), "the IPFS node %w: %s", api.ErrNodeAway, err)
	}
	next.away = err
	l.heardMu.Lock()
	defer l.heardMu.Unlock()
	l.heard = next
	return err
}

// errBusy marks a node that serves blocks but has not yet said which peer it belongs to.
var errBusy = errors.New("is busy")

// inspect updates the repository's ID and size. Kubo answers both late while a slow command of a
// user holds a lock, such as 'ipfs pin ls CID'. Such a node is busy and not down, provided that it
// still looks up blocks, and its last answers stay valid.
func (l *link) inspect(ctx context.Context, id peer.ID, state *heard) error {
	known, wait := id == state.id && state.repository != "", lookTime
	if !known {
		wait = l.patient
	}
	late, err := l.unlessBusy(ctx, wait, func(ctx context.Context) error {
		repository, err := l.claim(ctx, l.config.Owner)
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
		if err := l.ask(ctx, "repo/stat", nil, options{"size-only": true}, &size); err != nil {
			return err
		}
		state.repository, state.used, state.most = repository, size.RepoSize, size.StorageMax
		return nil
	})
	if err == nil && late && !known {
		return api.Errorf(api.CodeUnavailable, "%s %w: it has not reported its pins and its size within %s; the peer waits for it", l.name, errBusy, wait).Because(api.ReasonTimeout)
	}
	return err
}

// unlessBusy runs request for at most wait. A timeout is no error if the node still looks up
// blocks, which takes no lock.
func (l *link) unlessBusy(ctx context.Context, wait time.Duration, request func(context.Context) error) (late bool, err error) {
	deadline := time.Now().Add(wait)
	short, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	// The clock decides: a timeout inside request may fire at the same instant, before this one.
	if err := request(short); err == nil || time.Now().Before(deadline) {
		return false, err
	}
	// A random CID is in no cache, so the node has to ask its disk.
	absent, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum([]byte(rand.Text()))
	if err != nil {
		return true, err
	}
	probe, cancel := context.WithTimeoutCause(ctx, lookTime, api.Errorf(api.CodeUnavailable, "%s %w: it has not looked up a block within %s", l.name, api.ErrNodeAway, lookTime))
	defer cancel()
	err = l.ask(probe, "block/stat", []string{absent.String()}, options{"offline": true}, nil)
	if api.CodeOf(err) == api.CodeNotFound {
		return true, nil
	}
	return true, err
}

// reached is an error while the node is not.
func (l *link) reached() (heard, error) {
	now := l.now()
	if now.away == nil && now.repository == "" {
		now.away = errNotAsked
	}
	return now, now.away
}
