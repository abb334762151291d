package sim

import (
	"context"
	"crypto/ed25519"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// world is some peers, the network between them, and an IPFS node outside that has all
// content.
type world struct {
	*report
	chance
	Origin *origin

	options Options
	logger  *slog.Logger
	peers   atomic.Pointer[[]*Peer]
	net     *network
	rpc     *rpc.Memory
	nodes   *fake.World    // the IPFS nodes
	acks    acks           // of all clients
	zombies []*incarnation // crashed, and maybe not gone yet
}

// newWorld has no peers yet.
func newWorld(t testing.TB, o Options) *world {
	t.Helper()
	w := &world{report: &report{t: t, seed: o.Seed}, chance: chance{random: rand.New(rand.NewPCG(o.Seed, 1))},
		options: o, net: newNetwork(o.Seed), nodes: fake.NewWorld(time.Millisecond)}
	w.peers.Store(&[]*Peer{})
	w.logger = w.newLogger()
	w.rpc = &rpc.Memory{Link: w.net.fate}
	id, err := identity(0, "origin")
	w.must(err)
	w.Origin, err = startOrigin(w.nodes, id.ID)
	w.must(err)
	for number := range originContent {
		w.Publish(number)
	}
	return w
}

// end stops all that runs.
func (w *world) end() {
	var stopping sync.WaitGroup
	for _, p := range w.Peers() {
		stopping.Go(p.Stop)
	}
	stopping.Wait()
	for _, inc := range w.zombies {
		<-inc.done
	}
	w.Origin.stop()
}

// chance is where all dice of a simulation come from.
type chance struct {
	mu     sync.Mutex
	random *rand.Rand
}

// dice returns a source of randomness of its own, from the seed.
func (c *chance) dice() *rand.Rand {
	c.mu.Lock()
	defer c.mu.Unlock()
	return rand.New(rand.NewPCG(c.random.Uint64(), c.random.Uint64()))
}

// Publish gives the origin a piece of content.
func (w *world) Publish(number int) {
	w.t.Helper()
	w.must(w.Origin.publish(number))
}

// Peers are all that there ever were, in the order in which they came.
func (w *world) Peers() []*Peer { return *w.peers.Load() }

// addPeer makes a peer that does not run yet.
func (w *world) addPeer() *Peer {
	w.t.Helper()
	number := len(w.Peers())
	settings := config.New()
	settings.PeerName = fmt.Sprintf("peer%d", number)
	settings.BelowMaxGrace = time.Minute
	if w.options.Configure != nil {
		w.options.Configure(&settings)
	}
	ipfs, err := identity(number, "ipfs")
	w.must(err)
	self, err := identity(number, "peer")
	w.must(err)
	p := &Peer{Identity: self, address: raft.ServerAddress(self.ID.String()), Name: settings.PeerName, number: number, knows: w.options.Knows, IPFS: ipfs.ID, Disk: fake.NewDisk(ipfs.ID),
		world: w, config: settings, fs: vfs.NewCrashableMem(), logs: raft.NewInmemStore()}
	all := append(slices.Clone(w.Peers()), p)
	w.peers.Store(&all)
	return p
}

// identity returns the same key for the same number and purpose in every run.
func identity(number int, purpose string) (datadir.Identity, error) {
	seed := make([]byte, ed25519.SeedSize)
	binary.BigEndian.PutUint64(seed, uint64(number))
	copy(seed[8:], purpose)
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(seed))
	if err != nil {
		return datadir.Identity{}, err
	}
	id, err := peer.IDFromPrivateKey(key)
	return datadir.Identity{ID: id, Key: key}, err
}

// any is one of all peers.
func (w *world) any(dice *rand.Rand) *Peer { return w.Peers()[dice.IntN(len(w.Peers()))] }

// Start starts peers, all those that do not run if none are named, and waits
// until they answer.
func (w *world) Start(peers ...*Peer) {
	w.t.Helper()
	if len(peers) == 0 {
		peers = w.Peers()
	}
	for _, p := range peers {
		w.Begin(p)
	}
	for _, p := range peers {
		w.await(p)
	}
}

// Begin starts a peer and does not wait.
func (w *world) Begin(p *Peer) {
	w.t.Helper()
	if p.now.Load() == nil {
		w.must(p.start())
	}
}

func (w *world) await(p *Peer) {
	w.t.Helper()
	inc := p.now.Load()
	select {
	case <-inc.daemon.Ready():
	case <-inc.done:
		if p.removed {
			return
		}
		w.t.Fatalf("seed %d: %s did not start: %v", w.options.Seed, p.Name, inc.err)
	case <-time.After(5 * time.Minute):
		w.t.Fatalf("seed %d: %s is not ready after five minutes", w.options.Seed, p.Name)
	}
	if p.removed {
		return // it may end any moment
	}
	_, applied, err := inc.daemon.Pinset().Hash()
	w.must(err)
	if applied < p.floor {
		w.fail("INV-APPLIED", "%s came up with index %d applied; %d was durable", p.Name, applied, p.floor)
	}
}

// until tries something every 100 ms until it succeeds, for ten minutes at most.
func (w *world) until(what string, try func() error) {
	w.t.Helper()
	deadline := time.Now().Add(10 * time.Minute)
	for {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("seed %d: waited ten minutes for %s: %v\n%s", w.options.Seed, what, err, w.picture())
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// within bounds a call.
func within(limit time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return do(ctx)
}

// WaitWhole waits until all peers that run see one another as up.
func (w *world) WaitWhole() {
	w.t.Helper()
	var ids []peer.ID
	for _, p := range w.Peers() {
		if p.up() {
			ids = append(ids, p.ID)
		}
	}
	for _, p := range w.Peers() {
		if p.up() {
			w.must(within(5*time.Minute, func(ctx context.Context) error { return p.now.Load().daemon.WaitWhole(ctx, ids) }))
		}
	}
}

// Leader waits for a leader that a majority accepts.
func (w *world) Leader() *Peer {
	w.t.Helper()
	var leader *Peer
	w.until("a leader", func() error {
		for _, p := range w.Peers() {
			if !p.up() || p.now.Load().daemon.Log().Stats().State != "Leader" {
				continue
			}
			err := within(time.Second, func(ctx context.Context) error {
				_, err := p.now.Load().daemon.Cluster().AsLeader().ReadIndex(ctx)
				return err
			})
			if err == nil {
				leader = p
				return nil
			}
		}
		return errors.New("there is none")
	})
	return leader
}

// MakeLeader hands leadership to a peer, which must have a vote.
func (w *world) MakeLeader(p *Peer) {
	w.t.Helper()
	w.until(p.Name+" to lead", func() error {
		leader := w.Leader()
		if leader == p {
			return nil
		}
		return within(20*time.Second, func(ctx context.Context) error {
			if err := leader.now.Load().daemon.Log().TransferLeadership(ctx, p.ID); err != nil {
				return err
			}
			return errors.New("it is not known yet who leads")
		})
	})
}

// Follower returns a peer that runs and does not lead.
func (w *world) Follower() *Peer {
	w.t.Helper()
	leader := w.Leader()
	for _, p := range w.Peers() {
		if p != leader && p.up() {
			return p
		}
	}
	w.t.Fatal("no follower")
	return nil
}

// Use calls a peer as a client of it would. The error is unavailable when
// there was nobody to ask, and unknown_outcome when the peer crashed meanwhile.
func (w *world) Use(p *Peer, limit time.Duration, request func(context.Context, *cluster.Cluster) error) error {
	return w.use(p, limit, func(ctx context.Context, inc *incarnation) error { return request(ctx, inc.daemon.Cluster()) })
}

// use is Use for a request that wants to know whether the process still lives.
func (w *world) use(p *Peer, limit time.Duration, request func(context.Context, *incarnation) error) error {
	inc := p.now.Load()
	if inc == nil || !inc.ready() {
		return api.Errorf(api.CodeUnavailable, "%s does not answer", p.Name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	defer inc.atKill(cancel)()
	err := request(ctx, inc)
	if inc.crashed() {
		return api.Errorf(api.CodeUnknownOutcome, "%s crashed", p.Name)
	}
	return err
}

// members are the peers that belong to the cluster and run.
func (w *world) members() []*Peer {
	return slices.DeleteFunc(slices.Clone(w.Peers()), func(p *Peer) bool { return p.removed || !p.up() })
}

// ByID returns a peer.
func (w *world) ByID(id peer.ID) *Peer {
	w.t.Helper()
	i := slices.IndexFunc(w.Peers(), func(p *Peer) bool { return p.ID == id })
	if i < 0 {
		w.t.Fatalf("no peer %s", id)
	}
	return w.Peers()[i]
}

// Cut blocks all messages from one peer to another. The IPFS nodes lose sight
// of one another, too.
func (w *world) Cut(from, to *Peer, cut bool) {
	w.net.block(from.ID, to.ID, cut)
	w.nodes.Cut(from.IPFS, to.IPFS, cut)
}

// Isolate cuts a peer off in both directions.
func (w *world) Isolate(p *Peer, cut bool) {
	for _, other := range w.Peers() {
		if other != p {
			w.Cut(p, other, cut)
			w.Cut(other, p, cut)
		}
	}
}

// Heal makes network and disks whole, and finds what is damaged on them.
func (w *world) Heal() {
	w.net.heal()
	w.nodes.Heal()
	for _, p := range w.Peers() {
		p.fault.Store(nil)
		p.Disk.SetCapacity(0)
		p.Disk.Scrub()
	}
}

// picture tells how every peer stands.
func (w *world) picture() string {
	var out strings.Builder
	for _, p := range w.Peers() {
		inc := p.now.Load()
		switch {
		case inc == nil:
			fmt.Fprintf(&out, "%s has no process\n", p.Name)
		case !inc.ready():
			fmt.Fprintf(&out, "%s is not ready\n", p.Name)
		default:
			s := inc.daemon.Log().Stats()
			fmt.Fprintf(&out, "%s %s: removed %v, %s in term %d, log up to %d, committed %d, applied %d, members", p.Name, p.ID, p.removed, s.State, s.Term, s.LastIndex, s.CommitIndex, s.AppliedIndex)
			for _, m := range inc.daemon.Log().Members() {
				fmt.Fprintf(&out, " %s:%v", w.ByID(m.ID).Name, m.Voter)
			}
			out.WriteString("\n")
		}
	}
	return out.String()
}
