package sim

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multiaddr"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/consensus"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/nodeseam"
	"github.com/holdfast-ipfs/holdfast/internal/storage/atomicfile"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
	"github.com/holdfast-ipfs/holdfast/internal/testing/faultfs"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/fake"
	"github.com/holdfast-ipfs/holdfast/rpc"
)

// Peer is the state of a peer that survives crashes: its identity and its disks.
type Peer struct {
	datadir.Identity
	Name           string
	address        raft.ServerAddress
	number         int         // from 0
	removed        bool        // no longer a member
	lost           atomic.Bool // never starts again
	commandVersion uint32      // highest supported command version; 0 means the current one
	IPFS           peer.ID     // identity of its IPFS node
	Disk           *fake.Disk  // of its IPFS node, if that is the fake one

	world              *world
	config             config.Config
	info               datadir.ClusterInfo
	fs                 *vfs.MemFS
	logs               *raft.InmemStore
	fault              atomic.Pointer[func(fake.Op) error]
	skew               atomic.Int64               // clock offset, a time.Duration
	slow               atomic.Int64               // maximum latency of a Raft write, a time.Duration
	full               atomic.Bool                // the embedded node's disks report no free space
	space              atomic.Pointer[spaceLimit] // of the embedded node's disks; nil for none
	startFaults        *faultfs.Plan              // read faults for the next start
	minApplied         uint64                     // minimum applied index at the next start
	fakesProofFailures atomic.Bool                // falsely reports that every storage proof failed
	proc               atomic.Pointer[process]    // nil if not running
}

// process is one run of a peer, from start to crash or stop.
type process struct {
	peer    *Peer
	daemon  *daemon.Daemon
	logs    *durableLogs
	raft    *raftLink
	rpc     rpcLink
	cancel  context.CancelFunc
	done    chan struct{}                        // closed when Run has returned
	err     error                                // result of Run
	dead    <-chan struct{}                      // closed by a crash
	kill    func()                               // closes dead
	onKill  func(do func()) (forget func() bool) // registers a function to run when dead is closed
	mayExit atomic.Bool                          // an exit does not violate INV-ALIVE
	writes  atomic.Int64                         // writes left until the file system fails; negative means no limit
	reads   *faultfs.FS                          // injects read faults
	node    atomic.Pointer[nodeseam.Node]        // nil unless an embedded node has opened
	disks   freezer
	silent  sync.Map // the peers that have left a ping unanswered
	ports   ports    // its HTTP listeners
}

func (i *process) crashed() bool {
	select {
	case <-i.dead:
		return true
	default:
		return false
	}
}

func (i *process) ready() bool {
	select {
	case <-i.done:
		return false
	default:
	}
	select {
	case <-i.daemon.Ready():
		return !i.crashed()
	default:
		return false
	}
}

// dir is the data directory in each peer's file system.
const dir = "peer"

// start starts a process on the peer's disks.
func (p *Peer) start() error {
	life, kill := context.WithCancel(context.Background())
	proc := &process{peer: p, done: make(chan struct{}),
		dead: life.Done(), kill: kill,
		onKill: func(do func()) func() bool { return context.AfterFunc(life, do) }}
	proc.logs = &durableLogs{disk: p.logs, slow: p.diskDelay(proc)}
	proc.raft = newRaftLink(p.world.net, proc)
	proc.writes.Store(-1)
	proc.mayExit.Store(p.removed) // it exits when it learns of its removal
	proc.reads = faultfs.New(p.fs)
	fs := proc.disks.withProbes(proc.withWriteFaults(proc.reads))
	if err := fs.MkdirAll(fs.PathJoin(dir, "raft"), 0o700); err != nil {
		return err
	}
	for _, dirPath := range []string{"/", dir} {
		if err := atomicfile.SyncDir(fs, dirPath); err != nil {
			return err
		}
	}
	if p.startFaults != nil {
		proc.injectReadFaults(*p.startFaults)
		p.startFaults = nil
	}
	if p.world.options.HTTP {
		fs = nodeFS{fs, new(atomic.Bool)} // uploads ask for its free space
	}
	seams := p.seams(proc, fs)
	if err := p.embed(proc, &seams); err != nil {
		return err
	}
	var err error
	proc.daemon, err = daemon.New(daemon.Options{Peer: datadir.Peer{Dir: dir, Identity: p.Identity, Cluster: p.info}, Config: p.config,
		Version: api.Version{Version: "sim"}, Logger: p.world.logger.With("peer", p.Name), Seams: seams})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	proc.cancel = cancel
	p.proc.Store(proc)
	p.world.net.enter(proc)
	go func() {
		defer close(proc.done)
		defer cancel()
		proc.err = proc.daemon.Run(ctx)
		if proc.crashed() {
			return // the next process may already be running
		}
		p.world.net.leave(proc)
		p.world.rpc.Remove(p.ID)
		p.world.swarm.Leave(p.IPFS)
		if !proc.mayExit.Load() {
			p.world.fail("INV-ALIVE", "%s exited unexpectedly: %v", p.Name, proc.err)
		}
	}()
	return nil
}

func (p *Peer) seams(proc *process, fs vfs.FS) daemon.Seams {
	return daemon.Seams{
		FS:             p.world.options.Limits.on(fs),
		TuneRaft:       p.world.options.TuneConsensus,
		TuneTracker:    p.world.options.TuneTracker,
		AddBatchBytes:  p.world.options.Limits.AddBatchBytes,
		CommandVersion: p.commandVersion,
		Listen:         proc.listenFunc(),
		Probe:          proc.probe(),
		Unresponsive:   proc.unresponsive,
		Loss:           p.measureLoss,
		Raft: func(allowed func(peer.ID) bool) (daemon.RaftBackend, error) {
			proc.raft.allowed.Store(&allowed)
			stable, err := consensus.NewStable(fs, fs.PathJoin(dir, "raft", "vote.json"))
			return daemon.RaftBackend{Transport: proc.raft, Logs: proc.logs, Stable: slowStable{stable, p.diskDelay(proc)},
				Close: func() error { return nil }}, err
		},
		RPC: func(services rpc.Services, roleOf func(peer.ID) rpc.Role) (rpc.Transport, error) {
			if proc.crashed() {
				return nil, errCrashed
			}
			proc.rpc = rpcLink{p.world.rpc.Serve(p.ID, services, roleOf), p.world.net, proc}
			return proc.rpc, nil
		},
		Node: func(wanted contract.Wanted) (daemon.Node, error) {
			node, err := fake.New(fake.Config{World: p.world.nodes, Disk: p.Disk, Wanted: wanted, Opening: p.world.options.NodeStartDelay,
				LeaseLinger: p.world.options.LeaseLinger,
				Elsewhere:   func() contract.Reading { return proc.daemon.ReadMembers() },
				Fault: func(op fake.Op) error {
					switch op.Name {
					case "put", "write":
						time.Sleep(p.world.options.WriteDelay)
						proc.disks.wait()
					case "sync", "pin", "unpin":
						proc.disks.wait()
					}
					if proc.crashed() {
						return errCrashed
					}
					if fault := p.fault.Load(); fault != nil {
						return (*fault)(op)
					}
					return nil
				}})
			if extend := p.world.options.ExtendNode; err == nil && extend != nil {
				return extend(node), nil
			}
			return node, err
		},
		Wall:    func() time.Time { return p.world.now().Add(time.Duration(p.skew.Load())) },
		Refuses: func(other peer.ID) time.Duration { return p.world.net.refusedFor(p.ID, other) },
		Addresses: func() []multiaddr.Multiaddr {
			return []multiaddr.Multiaddr{multiaddr.StringCast(fmt.Sprintf("/memory/%d", p.number))}
		},
	}
}

// withWriteFaults wraps fs so that writes fail once i.writes reaches zero.
func (i *process) withWriteFaults(fs vfs.FS) vfs.FS {
	return errorfs.Wrap(fs, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		for {
			left := i.writes.Load()
			if left < 0 {
				return nil
			}
			if left == 0 {
				return syscall.EIO
			}
			if i.writes.CompareAndSwap(left, left-1) {
				return nil
			}
		}
	}))
}

// injectReadFaults makes disk reads fail according to plan. The process may then exit, but must
// never use corrupt data.
func (i *process) injectReadFaults(plan faultfs.Plan) {
	i.mayExit.Store(true)
	i.reads.Set(plan)
	i.logs.injectFaults(plan)
}

// diskDelay returns a function that sleeps for the peer's disk latency, and while its disks are frozen.
func (p *Peer) diskDelay(proc *process) func() {
	rng := p.world.newRand()
	var mu sync.Mutex
	return func() {
		proc.disks.wait()
		maxDelay := p.slow.Load()
		if maxDelay == 0 {
			return
		}
		mu.Lock()
		d := time.Duration(rng.Int64N(maxDelay))
		mu.Unlock()
		time.Sleep(d)
	}
}

// up reports whether the peer is serving requests.
func (p *Peer) up() bool {
	proc := p.proc.Load()
	return proc != nil && proc.ready()
}

// Stop shuts the peer down cleanly.
func (p *Peer) Stop() {
	proc := p.proc.Swap(nil)
	if proc == nil {
		return
	}
	proc.disks.thaw()
	expected := proc.mayExit.Swap(true)
	applied := uint64(0)
	if proc.ready() {
		_, applied, _ = proc.daemon.Pinset().Hash() // 0 on error, which sets no minimum
	}
	proc.cancel()
	<-proc.done
	if proc.err != nil && !expected {
		p.world.fail("INV-ALIVE", "%s stopped with: %v", p.Name, proc.err)
	}
	p.minApplied = max(p.minApplied, applied)
}

// Crash simulates a power failure. Synced data survives, and so does the given percentage of
// unsynced data.
func (p *Peer) Crash(unsynced int) {
	proc := p.proc.Swap(nil)
	if proc == nil {
		return
	}
	proc.mayExit.Store(true)
	durable := uint64(0)
	if proc.ready() {
		durable = p.world.acks.upTo(proc.daemon.Log().Stats().SnapshotIndex)
	}
	// Stop the parts in dependency order: a response depends on all disks, and the pinset on the log.
	// So the network goes first.
	proc.kill()
	_ = proc.raft.Close() // never fails
	p.world.net.leave(proc)
	p.world.rpc.Remove(p.ID)
	p.world.swarm.Leave(p.IPFS)
	p.Disk.Crash()
	var err error
	p.logs, err = proc.logs.freeze()
	p.world.must(err)
	p.fs = p.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: unsynced, RNG: p.world.newRand()})
	p.minApplied = durable
	proc.disks.thaw()
	proc.cancel()
	p.world.zombies = append(p.world.zombies, proc)
}

// Destroy crashes the peer and erases its disks. It never starts again.
func (p *Peer) Destroy() {
	p.lost.Store(true)
	p.Crash(0)
	p.Disk.Wipe()
	p.fs, p.logs = vfs.NewCrashableMem(), raft.NewInmemStore()
}

// setFull fills the disks of the peer's node, or frees them.
func (p *Peer) setFull(full bool) {
	p.full.Store(full)
	if p.Disk.SetCapacity(0); full {
		p.Disk.SetCapacity(1)
	}
}
