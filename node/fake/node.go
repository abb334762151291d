package fake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/gc/gclock"
)

// Op describes an operation of a node to Config.Fault.
type Op struct {
	Name string  // fetch, write, pin, unpin, pinned, complete, put, sync, lease, resolve, read, stat, free, gc, repoid
	N    int     // sequence number on this node, starting at 1
	Cid  cid.Cid // undefined unless the operation concerns exactly one CID
}

// Config configures a fake node.
type Config struct {
	World *World
	Disk  *Disk
	// StallTimeout, StallLimit and LeaseLinger are as in the embedded node. The defaults are 20s, 3 and 10s.
	StallTimeout time.Duration
	StallLimit   int
	LeaseLinger  time.Duration
	// Wanted supplies additional GC roots, as in the embedded node.
	Wanted contract.Wanted
	// Elsewhere, if set, supplies the blocks that no reachable node has. An unsharded pin asks it after a stall.
	Elsewhere func() contract.Reading
	// Opening is how long the node takes to open.
	Opening time.Duration
	// Fault, if set, is called before every operation and before every write within a fetch. Its error
	// fails the operation.
	Fault func(Op) error
}

// Node is an in-memory IPFS node.
type Node struct {
	config Config
	disk   *Disk
	gate   *gclock.Lock
	ready  chan struct{}
	damage chan struct{} // capacity 1

	mu       sync.Mutex
	open     bool
	ops      int                             // number of operations so far
	cancels  map[int]context.CancelCauseFunc // running operations by number
	running  sync.WaitGroup                  // counts the running operations
	peers    []peer.ID
	fetching map[cid.Cid]int
	fetched  map[cid.Cid]bool

	collections atomic.Uint64 // successful GC runs
}

// New returns a Node, which is unavailable until Run is called.
func New(c Config) (*Node, error) {
	if c.World == nil || c.Disk == nil {
		return nil, api.Errorf(api.CodeInvalid, "a fake node needs a World and a Disk")
	}
	c.StallTimeout = cmp.Or(c.StallTimeout, 20*time.Second)
	c.StallLimit = cmp.Or(c.StallLimit, 3)
	c.LeaseLinger = cmp.Or(c.LeaseLinger, 10*time.Second)
	return &Node{
		config:   c,
		disk:     c.Disk,
		gate:     gclock.New(),
		ready:    make(chan struct{}),
		damage:   make(chan struct{}, 1),
		cancels:  map[int]context.CancelCauseFunc{},
		fetching: map[cid.Cid]int{},
		fetched:  map[cid.Cid]bool{},
	}, nil
}

// Run opens the node and keeps it available until ctx is cancelled. It may be called only once.
func (n *Node) Run(ctx context.Context) error {
	if !n.disk.acquire(n) {
		return api.Errorf(api.CodeConflict, "another node runs on this disk")
	}
	defer n.disk.release(n)
	select {
	case <-time.After(n.config.Opening):
	case <-ctx.Done():
		return nil
	}
	n.mu.Lock()
	n.open = true
	n.mu.Unlock()
	if len(n.Damaged()) > 0 {
		n.signalDamage()
	}
	n.config.World.enter(n)
	close(n.ready)
	<-ctx.Done()
	n.config.World.leave(n)
	n.mu.Lock()
	n.open = false
	for _, end := range n.cancels {
		end(errClosing)
	}
	n.mu.Unlock()
	n.running.Wait()
	return nil
}

var errClosing = api.Errorf(api.CodeUnavailable, "the IPFS node is closing")

// begin registers an operation, unless Config.Fault fails it. Closing the node cancels the returned
// context.
func (n *Node) begin(parent context.Context, name string, c cid.Cid) (context.Context, func(), error) {
	n.mu.Lock()
	if !n.open {
		n.mu.Unlock()
		return nil, nil, api.Errorf(api.CodeUnavailable, "%s: %w", name, api.ErrNodeNotOpen)
	}
	n.ops++
	op := Op{Name: name, N: n.ops, Cid: c}
	ctx, cancel := context.WithCancelCause(parent)
	n.cancels[op.N] = cancel
	n.running.Add(1)
	n.mu.Unlock()
	done := sync.OnceFunc(func() {
		cancel(nil)
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.cancels, op.N)
		n.running.Done()
	})
	if err := n.callFault(op); err != nil {
		done()
		return nil, nil, err
	}
	return ctx, done, nil
}

// fault calls Config.Fault for a step within an operation.
func (n *Node) fault(name string, c cid.Cid) error {
	n.mu.Lock()
	n.ops++
	op := Op{Name: name, N: n.ops, Cid: c}
	n.mu.Unlock()
	return n.callFault(op)
}

func (n *Node) callFault(op Op) error {
	if n.config.Fault == nil {
		return nil
	}
	if err := n.config.Fault(op); err != nil {
		return fmt.Errorf("%s: %w", op.Name, err)
	}
	return nil
}

// withCause adds the cancellation cause of ctx, if any, to err.
func withCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && ctx.Err() != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w (%w)", cause, err)
	}
	return err
}

// Ready returns a channel that is closed when the node is open.
func (n *Node) Ready() <-chan struct{} { return n.ready }

// ID returns the node's peer ID.
func (n *Node) ID() peer.ID { return n.disk.id }

// RepoID identifies the disk's content. Wipe changes it.
func (n *Node) RepoID(ctx context.Context) (string, error) {
	_, done, err := n.begin(ctx, "repoid", cid.Undef)
	if err != nil {
		return "", err
	}
	defer done()
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	return fmt.Sprintf("%s-%d", n.disk.id, n.disk.wipes), nil
}

// Damaged returns the blocks that were found corrupt and have not been replaced or collected since.
func (n *Node) Damaged() []cid.Cid {
	n.mu.Lock()
	open := n.open
	n.mu.Unlock()
	if !open {
		return nil
	}
	n.disk.mu.Lock()
	defer n.disk.mu.Unlock()
	var out []cid.Cid
	for _, key := range slices.Sorted(maps.Keys(n.disk.damaged)) {
		out = append(out, cid.NewCidV1(cid.Raw, []byte(key)))
	}
	return out
}

// DamageFound signals when Damaged grows, and once when the node opens a disk with corrupt blocks.
func (n *Node) DamageFound() <-chan struct{} { return n.damage }

// Stats counts only corrupt blocks and GC runs.
func (n *Node) Stats() contract.Stats {
	return contract.Stats{Damaged: len(n.Damaged()), Collections: n.collections.Load()}
}

// Announcing returns nil: there is no public network.
func (n *Node) Announcing(context.Context) *contract.Announcing { return nil }

// Conditions returns one condition per corrupt block.
func (n *Node) Conditions() []api.Condition {
	var out []api.Condition
	for _, c := range n.Damaged() {
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertDamage, Subject: c.String(), Count: 1, Cids: api.NewCidList(api.NewCid(c)),
			Detail: "block " + c.String() + " is corrupt"})...)
	}
	return out
}

func (n *Node) signalDamage() {
	select {
	case n.damage <- struct{}{}:
	default:
	}
}

// Addresses returns one fictitious address while the node is open.
func (n *Node) Addresses() []multiaddr.Multiaddr {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.open {
		return nil
	}
	return []multiaddr.Multiaddr{multiaddr.StringCast("/memory/1/p2p/" + n.ID().String())}
}

// Peer replaces the set of connected nodes.
func (n *Node) Peer(infos []peer.AddrInfo) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.peers = nil
	for _, info := range infos {
		n.peers = append(n.peers, info.ID)
	}
	slices.Sort(n.peers)
}

// Reaches reports whether the node id is running and not cut off from this one.
func (n *Node) Reaches(id peer.ID) bool { return n.config.World.reaches(n.ID(), id) }

// RPC answers every request with 501.
func (n *Node) RPC() http.Handler { return http.HandlerFunc(notImplemented) }

// Mount always fails.
func (n *Node) Mount(context.Context, string) (api.Mounts, error) {
	return api.Mounts{}, api.Errorf(api.CodeUnavailable, "a fake node does not support mounts")
}

// Unmount does nothing.
func (n *Node) Unmount(context.Context) error { return nil }

// WebUI answers every request with 501.
func (n *Node) WebUI() http.Handler { return http.HandlerFunc(notImplemented) }

// Gateway answers every request with 501.
func (n *Node) Gateway(func() contract.Reading) http.Handler { return http.HandlerFunc(notImplemented) }

func notImplemented(w http.ResponseWriter, _ *http.Request) {
	http.Error(w, "a fake node does not serve HTTP", http.StatusNotImplemented)
}

// Files returns cid.Undef: a fake node has no MFS.
func (n *Node) Files(context.Context) (cid.Cid, error) { return cid.Undef, nil }

// FilesChanged returns a channel that never receives.
func (n *Node) FilesChanged() <-chan struct{} { return nil }
