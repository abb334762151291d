package state

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/libp2p/go-libp2p/core/peer"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/fencefs"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// generation is one Pebble database and its in-memory state. Restore replaces the pinset's
// generation; the old one stays open until its last reader is done.
type generation struct {
	db   *pebble.DB
	fs   vfs.FS
	dir  string
	refs int // guarded by databases.mu; the current generation has one extra reference

	// obsolete causes dir to be deleted with the last reference. Guarded by databases.mu.
	obsolete bool

	// fence records the first I/O failure, after which the database must not be written.
	fence *fencefs.Fence

	bursts *pebbledb.Bursts // notified of new pins, to schedule compactions

	// peers is the append-only peer table: peer number n is at index n-1.
	peers atomic.Pointer[[]peer.ID]
	// numbers is the inverse of peers. Only Apply uses it.
	numbers map[peer.ID]uint32
	// requests holds the recorded request IDs, about 100,000 of 40 bytes each. Only Apply uses it.
	requests map[requestKey]outcomeRef

	filter cidFilter

	trimmed trimmedChanges

	mu sync.RWMutex // guards the fields below; Apply writes them after its commit
	cachedState
	recent recentCache
	// namespaces holds all but the default one. Apply replaces the values and never modifies them.
	namespaces map[string]*statepb.Namespace
}

// cachedState is the small part of the database that is mirrored in memory, so that Apply need not
// read it back.
type cachedState struct {
	meta           *statepb.Meta
	cluster        string
	peerPins       map[uint32]uint64 // allocated pins by peer number
	members        map[peer.ID]api.Member
	membersChanged uint64 // log index at or after the last change of members
	ops            clusterOps
	tokens         map[[32]byte]token
	digest         digest
}

// cached returns the current cachedState. Apply never modifies the values that it refers to,
// except peerPins, which may be read only with g.mu held.
func (g *generation) cached() cachedState {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.cachedState
}

// newLookupIter returns an iterator for looking up pins with SeekPrefixGE.
func (g *generation) newLookupIter() (*pebble.Iterator, error) {
	return g.db.NewIter(pebbledb.LookupOptions(g.cached().meta.Pins, maxCacheBytes))
}

type token struct {
	expiresAt int64 // unix seconds
	usedBy    peer.ID
	reusable  bool
}

// databaseConfig tunes Pebble for low memory use and for the pinset's workload: batches of up to a
// thousand small values in random key order, point lookups of mostly absent keys, and occasional scans.
func databaseConfig(fs vfs.FS, cache *pebble.Cache) pebbledb.Config {
	return pebbledb.Config{
		FS: fs, Name: "pinset",
		// The old and the new database share the cache during a restore.
		Cache: cache,
		// Peers on older releases must be able to open our checkpoints, so the format is pinned and does
		// not follow Pebble upgrades.
		Format: pebble.FormatTableFormatV6,
		Tune: func(o *pebble.Options) {
			o.MemTableStopWritesThreshold = 4
			// Limit file descriptors. Ten million pins take a few hundred tables.
			o.MaxOpenFiles = 512
			// Writes are not synced individually. Background writeback keeps the sync in Checkpoint short.
			o.WALBytesPerSync = 1 << 20
			// Leave CPU time for the IPFS node.
			o.CompactionConcurrencyRange = func() (int, int) { return 1, 2 }
			// Names, metadata and origins are repetitive, so zstd pays off in the bottom level, which holds 90%
			// of the pins.
			o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionBalanced })
		},
	}
}

// openGeneration opens the database in dir. If it is missing or empty, it is initialized when
// create is set and is an error otherwise.
func openGeneration(fs vfs.FS, dir string, cache *pebble.Cache, create bool, known uint32) (*generation, error) {
	g := &generation{fs: fs, dir: dir, refs: 1, recent: newRecent(), bursts: pebbledb.NewBursts(),
		trimmed: trimmedChanges{feeds: map[string]trimmedFeed{}}}
	c := databaseConfig(fs, cache)
	c.Existing, c.Bursts = !create, g.bursts
	var err error
	if g.db, g.fence, err = pebbledb.Open(dir, c); err != nil {
		return nil, err
	}
	if err := g.checkFormat(create); err != nil {
		return nil, errors.Join(err, g.db.Close())
	}
	if err := g.load(); err != nil {
		return nil, errors.Join(pebbledb.MarkCorrupt(fmt.Errorf("read pinset database %s: %w", dir, err)), g.db.Close())
	}
	if used := g.meta.CommandVersion; used > known {
		return nil, errors.Join(api.Errorf(api.CodeInvalid, "the pinset in %s uses command version %d, but this release only supports "+
			"versions up to %d; install the release that the other peers run", dir, used, known), g.db.Close())
	}
	return g, nil
}

func (g *generation) checkFormat(create bool) error {
	value, found, err := layout.Get(g.db, layout.KeyFormat)
	if err != nil {
		return pebbledb.MarkCorrupt(fmt.Errorf("read pinset format: %w", err))
	}
	if found {
		if len(value) != 4 {
			return fmt.Errorf("the format record of the pinset in %s has %d bytes, want 4", g.dir, len(value))
		}
		if got := binary.BigEndian.Uint32(value); got > layout.FormatVersion {
			return api.Errorf(api.CodeInvalid, "the pinset in %s has format %d, but this release only supports formats up to %d; "+
				"run the newer release that wrote it", g.dir, got, layout.FormatVersion)
		}
		return nil
	}
	empty, err := g.isEmpty()
	if err != nil {
		return err
	}
	if !empty { // the format is the first key ever written
		return fmt.Errorf("%w: the pinset in %s has no format record", ErrDamaged, g.dir)
	}
	if !create {
		return api.Errorf(api.CodeInvalid, "%s does not contain a pinset (no format record)", g.dir)
	}
	g.filter.set.Begin(0)
	g.filter.set.Complete()
	value = binary.BigEndian.AppendUint32(nil, layout.FormatVersion)
	if err := g.db.Set(layout.KeyFormat, value, pebble.Sync); err != nil {
		return fmt.Errorf("write pinset format: %w", err)
	}
	return g.fence.Err()
}

func (g *generation) isEmpty() (bool, error) {
	it, err := g.db.NewIter(nil)
	if err != nil {
		return false, pebbledb.MarkCorrupt(fmt.Errorf("read pinset: %w", err))
	}
	empty := !it.First()
	return empty, pebbledb.MarkCorrupt(errors.Join(it.Error(), it.Close()))
}

// load reads the in-memory state from the database.
func (g *generation) load() error {
	m, err := layout.LoadMeta(g.db)
	if err != nil {
		return err
	}
	g.meta = m
	cluster, _, err := layout.Get(g.db, layout.KeyCluster)
	if err != nil {
		return err
	}
	g.cluster = string(cluster)
	if g.requests, err = loadRequests(g.db); err != nil {
		return err
	}
	for _, step := range []func() error{g.loadPeers, g.loadMembers, g.loadClusterOps, g.loadTokens, g.loadNamespaces, g.loadDigest} {
		if err := step(); err != nil {
			return err
		}
	}
	return g.checkFeed()
}

// checkFeed detects lost writes. Pebble treats a corrupt manifest as a valid older one and replays
// its WAL on top, silently dropping the writes in between. Such a gap shows as a change feed with
// fewer entries than Meta has counted.
func (g *generation) checkFeed() error {
	indexes := uint64(0)
	err := layout.Scan(g.db, []byte{layout.PrefixChange}, func(_, _ []byte) error {
		indexes++
		return nil
	})
	if err == nil && indexes != g.meta.ChangeIndexes {
		err = fmt.Errorf("%w: the change feed has %d entries, want %d", ErrDamaged, indexes, g.meta.ChangeIndexes)
	}
	return err
}

// loadPeers reads the peer table and the pin count of each peer.
func (g *generation) loadPeers() error {
	peers := make([]peer.ID, 0, g.meta.Peers)
	g.numbers = map[peer.ID]uint32{}
	g.peerPins = map[uint32]uint64{}
	err := layout.ScanFixed(g.db, layout.PrefixPeer, 4, func(key, value []byte) error {
		id := peer.ID(value)
		if number := binary.BigEndian.Uint32(key); int(number) != len(peers)+1 {
			return fmt.Errorf("the peer table is corrupt: peer number %d follows %d", number, len(peers))
		}
		peers = append(peers, id)
		g.numbers[id] = uint32(len(peers))
		return nil
	})
	if err != nil {
		return err
	}
	if int(g.meta.Peers) != len(peers) {
		return fmt.Errorf("peer table has %d entries, want %d", len(peers), g.meta.Peers)
	}
	g.peers.Store(&peers)
	return layout.ScanFixed(g.db, layout.PrefixPeerPins, 4, func(key, value []byte) error {
		number := binary.BigEndian.Uint32(key)
		if len(value) != 8 || number == layout.EveryPeer || int(number) > len(peers) {
			return fmt.Errorf("invalid pin counter for peer number %d of %d (%d bytes)", number, len(peers), len(value))
		}
		g.peerPins[number] = binary.BigEndian.Uint64(value)
		return nil
	})
}

func (g *generation) loadMembers() error {
	g.members, g.membersChanged = map[peer.ID]api.Member{}, g.meta.Applied
	return layout.Scan(g.db, []byte{layout.PrefixMember}, func(_, value []byte) error {
		stored := &statepb.Member{}
		if err := proto.Unmarshal(value, stored); err != nil {
			return fmt.Errorf("decode member: %w", err)
		}
		member, err := layout.MemberFromProto(stored)
		g.members[member.ID] = member
		return err
	})
}

func (g *generation) loadClusterOps() error {
	value, _, err := layout.Get(g.db, layout.KeyOrders)
	if err != nil {
		return err
	}
	stored := &statepb.Orders{}
	if err := proto.Unmarshal(value, stored); err != nil {
		return fmt.Errorf("decode cluster-wide operations: %w", err)
	}
	g.ops = clusterOps{maintenance: layout.SpanFromProto(stored.Maintenance), rebalance: layout.RebalanceFromProto(stored.Rebalance),
		policy: layout.PolicyFromProto(stored.Policy)}
	return nil
}

func (g *generation) loadTokens() error {
	g.tokens = map[[32]byte]token{}
	return layout.ScanFixed(g.db, layout.PrefixToken, 32, func(key, value []byte) error {
		stored := &statepb.Token{}
		if err := proto.Unmarshal(value, stored); err != nil {
			return fmt.Errorf("decode join token: %w", err)
		}
		g.tokens[[32]byte(key)] = token{expiresAt: stored.ExpiresAt, usedBy: peer.ID(stored.UsedBy), reusable: stored.Reusable}
		return nil
	})
}

func (g *generation) loadNamespaces() error {
	g.namespaces = map[string]*statepb.Namespace{}
	return layout.Scan(g.db, []byte{layout.PrefixNamespace}, func(key, value []byte) error {
		stored := &statepb.Namespace{}
		if err := stored.UnmarshalVTUnsafe(bytes.Clone(value)); err != nil { // a copy, because it outlives the iterator
			return fmt.Errorf("decode namespace %q: %w", key[1:], err)
		}
		g.namespaces[string(key[1:])] = stored
		return nil
	})
}
