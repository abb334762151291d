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
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/simnode"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// world holds the peers, the network between them and the origin node.
type world struct {
	*report
	seededRand
	Origin *origin

	options Options
	logger  *slog.Logger
	peers   atomic.Pointer[[]*Peer]
	net     *network
	rpc     *rpc.Memory
	nodes   *fake.World    // the fake IPFS nodes
	swarm   *simnode.Swarm // the embedded IPFS nodes
	acks    acks
	zombies []*process // crashed processes that may still be running
}

// newWorld returns a world without peers.
func newWorld(t testing.TB, o Options) *world {
	t.Helper()
	w := &world{report: &report{t: t, seed: o.Seed}, seededRand: seededRand{random: rand.New(rand.NewPCG(o.Seed, 1))},
		options: o, net: newNetwork(o.Seed), nodes: fake.NewWorld(time.Millisecond), swarm: simnode.NewSwarm()}
	w.peers.Store(&[]*Peer{})
	w.net.stalls = o.Pings
	w.logger = w.newLogger()
	w.rpc = &rpc.Memory{Link: w.net.fate}
	w.swarm.BlockTime = w.blockTime
	w.LinkZones(o.ZoneLink)
	id, err := identity(0, "origin")
	w.must(err)
	w.Origin, err = startOrigin(w.nodes, w.swarm, id.ID)
	w.must(err)
	for number := range originContent {
		w.Publish(number)
	}
	return w
}

// now returns the time on the wall clock of a peer without a fault.
func (w *world) now() time.Time { return time.Now().Add(w.options.ClockOffset) }

// end stops all peers and the origin.
func (w *world) end() {
	var stopping sync.WaitGroup
	for _, p := range w.Peers() {
		stopping.Go(p.Stop)
	}
	stopping.Wait()
	for _, proc := range w.zombies {
		<-proc.done
	}
	w.Origin.stop()
}

// seededRand derives all random sources of a simulation from its seed.
type seededRand struct {
	mu     sync.Mutex
	random *rand.Rand
}

// newRand returns an independent, deterministic random source.
func (c *seededRand) newRand() *rand.Rand {
	c.mu.Lock()
	defer c.mu.Unlock()
	return rand.New(rand.NewPCG(c.random.Uint64(), c.random.Uint64()))
}

// Publish adds the numbered content to the origin.
func (w *world) Publish(number int) {
	w.t.Helper()
	w.must(w.Origin.publish(number))
}

// PublishBlocks adds blocks to the origin.
func (w *world) PublishBlocks(batch []blocks.Block) {
	w.t.Helper()
	w.must(w.Origin.PutBlocks(context.Background(), batch))
}

// WithdrawBlocks removes blocks from the origin.
func (w *world) WithdrawBlocks(cids []cid.Cid) {
	for _, c := range cids {
		w.Origin.disk.Lose(c)
	}
}

// Peers returns all peers in creation order, including removed ones.
func (w *world) Peers() []*Peer { return *w.peers.Load() }

// addPeer creates a peer without starting it.
func (w *world) addPeer() *Peer {
	w.t.Helper()
	number := len(w.Peers())
	settings := config.New()
	settings.PeerName = fmt.Sprintf("peer%d", number)
	settings.BelowMaxGrace = time.Minute
	settings.Insecure = w.options.HTTP // its clients use host names, like those of other machines
	if w.options.Embedded {
		w.configureEmbedded(&settings)
	}
	if w.options.Configure != nil {
		w.options.Configure(&settings)
	}
	if w.options.ConfigurePeer != nil {
		w.options.ConfigurePeer(number, &settings)
	}
	ipfs, err := identity(number, "ipfs")
	w.must(err)
	self, err := identity(number, "peer")
	w.must(err)
	p := &Peer{Identity: self, address: raft.ServerAddress(self.ID.String()), Name: settings.PeerName, number: number,
		commandVersion: w.options.CommandVersion, IPFS: ipfs.ID, Disk: fake.NewDisk(ipfs.ID),
		world: w, config: settings, fs: vfs.NewCrashableMem(), logs: raft.NewInmemStore()}
	for _, disk := range settings.IPFSDisks {
		w.must(atomicfile.MakeDir(p.fs, disk))
	}
	w.net.withWAN(func(n *wan) { n.zones[p.ID] = p.Zone() })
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

// randomPeer returns a random peer, which may be down or removed.
func (w *world) randomPeer(rng *rand.Rand) *Peer { return w.Peers()[rng.IntN(len(w.Peers()))] }

// Start starts the given peers, or all if none are given, and waits until they are ready.
func (w *world) Start(peers ...*Peer) {
	w.t.Helper()
	if len(peers) == 0 {
		peers = w.Peers()
	}
	for _, p := range peers {
		w.Begin(p)
	}
	for _, p := range peers {
		if !p.lost.Load() {
			w.await(p)
		}
	}
}

// Begin starts a peer, unless it is running or lost, without waiting for it.
func (w *world) Begin(p *Peer) {
	w.t.Helper()
	if p.proc.Load() == nil && !p.lost.Load() {
		w.must(p.start())
	}
}

func (w *world) await(p *Peer) {
	w.t.Helper()
	proc := p.proc.Load()
	select {
	case <-proc.daemon.Ready():
	case <-proc.done:
		if p.removed {
			return
		}
		w.t.Fatalf("seed %d: %s did not start: %v", w.options.Seed, p.Name, proc.err)
	case <-time.After(5 * time.Minute):
		w.t.Fatalf("seed %d: %s is not ready after five minutes", w.options.Seed, p.Name)
	}
	if p.removed {
		return // it may exit at any moment
	}
	_, applied, err := proc.daemon.Pinset().Hash()
	w.must(err)
	if applied < p.minApplied {
		w.fail("INV-APPLIED", "%s came up with index %d applied; %d was durable", p.Name, applied, p.minApplied)
	}
}

// until calls try every 100 ms until it succeeds. It fails the test after ten minutes.
func (w *world) until(what string, try func() error) {
	w.t.Helper()
	deadline := time.Now().Add(10 * time.Minute)
	for {
		err := try()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			w.t.Fatalf("seed %d: waited ten minutes for %s: %v\n%s", w.options.Seed, what, err, w.describePeers())
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// withTimeout calls do with a context that expires after limit.
func withTimeout(limit time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	return do(ctx)
}

// WaitAllUp waits until all running peers see each other as up.
func (w *world) WaitAllUp() {
	w.t.Helper()
	var ids []peer.ID
	for _, p := range w.Peers() {
		if p.up() {
			ids = append(ids, p.ID)
		}
	}
	for _, p := range w.Peers() {
		if p.up() {
			w.must(withTimeout(5*time.Minute, func(ctx context.Context) error { return p.proc.Load().daemon.WaitMembers(ctx, ids) }))
		}
	}
}

// Leader waits for a leader that has a quorum.
func (w *world) Leader() *Peer {
	w.t.Helper()
	var leader *Peer
	w.until("a leader", func() error {
		for _, p := range w.Peers() {
			if !p.up() || p.proc.Load().daemon.Log().Stats().State != "Leader" {
				continue
			}
			err := withTimeout(time.Second, func(ctx context.Context) error {
				_, err := p.proc.Load().daemon.Cluster().AsLeader().ReadIndex(ctx)
				return err
			})
			if err == nil {
				leader = p
				return nil
			}
		}
		return errors.New("no peer is the leader")
	})
	return leader
}

// MakeLeader transfers leadership to p, which must be a voter.
func (w *world) MakeLeader(p *Peer) {
	w.t.Helper()
	w.until(p.Name+" to lead", func() error {
		leader := w.Leader()
		if leader == p {
			return nil
		}
		return withTimeout(20*time.Second, func(ctx context.Context) error {
			if err := leader.proc.Load().daemon.Log().TransferLeadership(ctx, p.ID); err != nil {
				return err
			}
			return errors.New("the new leader is not known yet")
		})
	})
}

// Follower returns a running peer that is not the leader.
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

// Use calls a peer as a client would. It fails with unavailable if the peer is down, and with
// unknown_outcome if it crashes during the call.
func (w *world) Use(p *Peer, limit time.Duration, request func(context.Context, *cluster.Cluster) error) error {
	return w.use(p, limit, func(ctx context.Context, proc *process) error { return request(ctx, proc.daemon.Cluster()) })
}

// use is like Use but passes the process, so that request can check for a crash.
func (w *world) use(p *Peer, limit time.Duration, request func(context.Context, *process) error) error {
	proc := p.proc.Load()
	if proc == nil || !proc.ready() {
		return api.Errorf(api.CodeUnavailable, "%s does not answer", p.Name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	defer proc.onKill(cancel)()
	err := request(ctx, proc)
	if proc.crashed() {
		return api.Errorf(api.CodeUnknownOutcome, "%s crashed", p.Name)
	}
	return err
}

// members returns the running peers that have not been removed.
func (w *world) members() []*Peer {
	return slices.DeleteFunc(slices.Clone(w.Peers()), func(p *Peer) bool { return p.removed || !p.up() })
}

// ByID returns the peer with the given ID.
func (w *world) ByID(id peer.ID) *Peer {
	w.t.Helper()
	i := slices.IndexFunc(w.Peers(), func(p *Peer) bool { return p.ID == id })
	if i < 0 {
		w.t.Fatalf("no peer %s", id)
	}
	return w.Peers()[i]
}

// Cut blocks or unblocks all messages from one peer to another, and the link between their IPFS nodes.
func (w *world) Cut(from, to *Peer, cut bool) {
	w.net.block(from.ID, to.ID, cut)
	w.nodes.Cut(from.IPFS, to.IPFS, cut)
	w.swarm.Cut(from.IPFS, to.IPFS, cut)
}

// Isolate cuts or restores all links of a peer.
func (w *world) Isolate(p *Peer, cut bool) {
	for _, other := range w.Peers() {
		if other != p {
			w.Cut(p, other, cut)
			w.Cut(other, p, cut)
		}
	}
}

// Heal restores the network and the nodes' disks. It also scrubs the disks of fake nodes. An embedded
// node must find its corrupt blocks by itself.
func (w *world) Heal() {
	w.net.heal()
	w.nodes.Heal()
	w.swarm.Heal()
	for _, p := range w.Peers() {
		p.fault.Store(nil)
		p.setFull(false)
		p.ThawDisks()
		p.Disk.Scrub()
	}
}

// describePeers returns the Raft state of every peer, for failure messages.
func (w *world) describePeers() string {
	var out strings.Builder
	for _, p := range w.Peers() {
		proc := p.proc.Load()
		switch {
		case proc == nil:
			fmt.Fprintf(&out, "%s has no process\n", p.Name)
		case !proc.ready():
			fmt.Fprintf(&out, "%s is not ready\n", p.Name)
		default:
			s := proc.daemon.Log().Stats()
			fmt.Fprintf(&out, "%s %s: removed %v, %s in term %d, log up to %d, committed %d, applied %d, members",
				p.Name, p.ID, p.removed, s.State, s.Term, s.LastIndex, s.CommitIndex, s.AppliedIndex)
			for _, m := range proc.daemon.Log().Members() {
				fmt.Fprintf(&out, " %s:%v", w.ByID(m.ID).Name, m.Voter)
			}
			out.WriteString("\n")
		}
	}
	return out.String()
}
