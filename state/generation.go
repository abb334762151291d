package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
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

// generation is one database with what is kept of it in memory. A pinset has
// one; Restore puts another in its place, and the old one lives on until its
// last reader is done.
type generation struct {
	db   *pebble.DB
	fs   vfs.FS
	dir  string
	refs int // guarded by Pinset.mu; the pinset itself holds one

	// doomed says that the folder goes when the last reader does. Guarded by
	// Pinset.mu.
	doomed bool

	// fence knows the first failure, after which the database must not be written.
	fence *fencefs.Fence

	bursts *pebbledb.Bursts // is told of new pins

	// peers is the peer table: peer number n is at n-1. It only grows.
	peers atomic.Pointer[[]peer.ID]
	// numbers is the table read the other way. Only Apply uses it.
	numbers map[peer.ID]uint32
	// requests are the remembered request ids, some 100,000 of 40 bytes. Only
	// Apply uses them.
	requests map[request]seenAt

	present present // which CIDs may be pinned

	mu sync.RWMutex // guards what follows; written by Apply after its commit
	memory
	recent recent
}

// memory is the small part of the state that is held in memory beside its copy
// in the database, so that an Apply need not read it back.
type memory struct {
	meta     *statepb.Meta
	cluster  string
	peerPins map[uint32]uint64 // pins allocated, by peer number
	members  map[peer.ID]api.Member
	changed  uint64 // the log index at which members last changed, or a later one
	orders   orders
	tokens   map[[32]byte]token
	digest   digest
}

type token struct {
	expiresAt int64 // unix seconds
	usedBy    peer.ID
	reusable  bool
}

// memTableBytes is what the cache gives to each memtable. Twice that waits at worst
// while one is written.
const memTableBytes = pebbledb.MemTableBytes

// databaseConfig tunes Pebble for a peer that has other things to do with its memory.
// The pinset is written in batches of up to a thousand small values in random
// order of keys, read mostly by single keys that are absent (is this CID
// pinned? was this request seen?) and listed now and then.
func databaseConfig(fs vfs.FS, cache *pebble.Cache) pebbledb.Config {
	return pebbledb.Config{
		FS: fs, Name: "pinset",
		// Shared by the old and the new database during a restore.
		Cache: cache,
		// A peer of an older version must be able to open our checkpoint, so this
		// is raised only by a release that says so, never by a new Pebble alone.
		Format: pebble.FormatTableFormatV6,
		Tune: func(o *pebble.Options) {
			o.MemTableStopWritesThreshold = 4
			// Handles, not memory, are the limit: a ten-million-pin set has some
			// hundreds of tables.
			o.MaxOpenFiles = 512
			// Writes are not synced one by one. Writing back as we go keeps the sync of
			// a checkpoint short.
			o.WALBytesPerSync = 1 << 20
			// The machine also runs an IPFS node.
			o.CompactionConcurrencyRange = func() (int, int) { return 1, 2 }
			// Names, metadata and origins repeat a lot; the bottom level, where nine of
			// ten pins lie, is worth zstd.
			o.ApplyCompressionSettings(func() pebble.DBCompressionSettings { return pebble.DBCompressionBalanced })
		},
	}
}

// openGeneration opens the database in dir. With create, one that is empty or
// missing becomes a new pinset; without, that is an error.
func openGeneration(fs vfs.FS, dir string, cache *pebble.Cache, create bool, known uint32) (*generation, error) {
	g := &generation{fs: fs, dir: dir, refs: 1, recent: newRecent(), bursts: pebbledb.NewBursts()}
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
		return nil, errors.Join(pebbledb.Damage(fmt.Errorf("read pinset database %s: %w", dir, err)), g.db.Close())
	}
	if used := g.meta.CommandVersion; used > known {
		return nil, errors.Join(api.Errorf(api.CodeInvalid, "the cluster of the pinset in %s uses commands of version %d, and this program knows them up to version %d; install the version that the other peers run", dir, used, known), g.db.Close())
	}
	return g, nil
}

func (g *generation) checkFormat(create bool) error {
	value, found, err := layout.Get(g.db, layout.KeyFormat)
	if err != nil {
		return pebbledb.Damage(fmt.Errorf("read format of the pinset: %w", err))
	}
	if found {
		if len(value) != 4 {
			return fmt.Errorf("format of the pinset in %s has %d bytes, want 4", g.dir, len(value))
		}
		if got := binary.BigEndian.Uint32(value); got > layout.FormatVersion {
			return api.Errorf(api.CodeInvalid, "the pinset in %s has format %d, this program knows formats up to %d; start the newer version that wrote it", g.dir, got, layout.FormatVersion)
		}
		return nil
	}
	empty, err := g.empty()
	if err != nil {
		return err
	}
	if !empty { // it was the first thing that was written
		return fmt.Errorf("%w: the pinset in %s has lost its format", ErrDamaged, g.dir)
	}
	if !create {
		return api.Errorf(api.CodeInvalid, "%s holds no pinset (no format is recorded)", g.dir)
	}
	g.present.set.Begin(0)
	g.present.set.Complete()
	value = binary.BigEndian.AppendUint32(nil, layout.FormatVersion)
	if err := g.db.Set(layout.KeyFormat, value, pebble.Sync); err != nil {
		return fmt.Errorf("write format of the pinset: %w", err)
	}
	return g.fence.Err()
}

func (g *generation) empty() (bool, error) {
	it, err := g.db.NewIter(nil)
	if err != nil {
		return false, pebbledb.Damage(fmt.Errorf("read pinset: %w", err))
	}
	empty := !it.First()
	return empty, pebbledb.Damage(errors.Join(it.Error(), it.Close()))
}

// load reads what is held in memory: a few values, and one per peer and token.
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
	if err := g.loadPeers(); err != nil {
		return err
	}
	if err := g.loadMembers(); err != nil {
		return err
	}
	if err := g.loadOrders(); err != nil {
		return err
	}
	if err := g.loadTokens(); err != nil {
		return err
	}
	if err := g.loadDigest(); err != nil {
		return err
	}
	return g.checkFeed()
}

// checkFeed finds out whether something is missing in the middle. Pebble takes a
// damaged list of its tables for a whole one of an earlier time; with the writes
// since the last flush on top, those between are gone without a word. The change
// feed has an entry for each log index that changed something, and every write has
// their number.
func (g *generation) checkFeed() error {
	indexes := uint64(0)
	err := layout.Scan(g.db, []byte{layout.PrefixChange}, func(_, _ []byte) error {
		indexes++
		return nil
	})
	if err == nil && indexes != g.meta.ChangeIndexes {
		err = fmt.Errorf("%w: the change feed holds %d log indexes of %d", ErrDamaged, indexes, g.meta.ChangeIndexes)
	}
	return err
}

// loadPeers reads the peer table and the counts by peer.
func (g *generation) loadPeers() error {
	peers := make([]peer.ID, 0, g.meta.Peers)
	g.numbers = map[peer.ID]uint32{}
	g.peerPins = map[uint32]uint64{}
	err := layout.ScanFixed(g.db, layout.PrefixPeer, 4, func(key, value []byte) error {
		id := peer.ID(value)
		if number := binary.BigEndian.Uint32(key); int(number) != len(peers)+1 {
			return fmt.Errorf("peer table: number %d follows %d", number, len(peers))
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
			return fmt.Errorf("count of peer %d, of %d, has %d bytes", number, len(peers), len(value))
		}
		g.peerPins[number] = binary.BigEndian.Uint64(value)
		return nil
	})
}

func (g *generation) loadMembers() error {
	g.members, g.changed = map[peer.ID]api.Member{}, g.meta.Applied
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

func (g *generation) loadOrders() error {
	value, _, err := layout.Get(g.db, layout.KeyOrders)
	if err != nil {
		return err
	}
	stored := &statepb.Orders{}
	if err := proto.Unmarshal(value, stored); err != nil {
		return fmt.Errorf("decode orders: %w", err)
	}
	g.orders = orders{maintenance: layout.SpanFromProto(stored.Maintenance), rebalance: layout.RebalanceFromProto(stored.Rebalance),
		policy: layout.PolicyFromProto(stored.Policy)}
	return nil
}

func (g *generation) loadTokens() error {
	g.tokens = map[[32]byte]token{}
	return layout.ScanFixed(g.db, layout.PrefixToken, 32, func(key, value []byte) error {
		stored := &statepb.Token{}
		if err := proto.Unmarshal(value, stored); err != nil {
			return fmt.Errorf("decode token: %w", err)
		}
		g.tokens[[32]byte(key)] = token{expiresAt: stored.ExpiresAt, usedBy: peer.ID(stored.UsedBy), reusable: stored.Reusable}
		return nil
	})
}

// copyCounts returns copies of what Stats shows. Caller holds mu.
func (g *generation) copyCounts() (*statepb.Meta, map[uint32]uint64) {
	return proto.Clone(g.meta).(*statepb.Meta), maps.Clone(g.peerPins)
}
