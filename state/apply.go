package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/pebbledb"
	"github.com/holdfast-ipfs/holdfast/state/internal/audit"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// limits bound the memories that are part of the state. They are the same for
// every peer: changing one changes what old log entries do, and needs a new
// CommandVersion.
type limits struct {
	requests uint64 // remembered request ids, at least
	changes  uint64 // CIDs in the change feed
	indexes  uint64 // log indexes in the change feed
	tokens   int    // join tokens
}

// theLimits take some 15 MB for requests and 10 MB for changes.
var theLimits = limits{requests: 100_000, changes: 250_000, indexes: 100_000, tokens: 1_000}

// Apply carries out the commands of one log entry and returns one *Result each,
// in their order; later commands see what earlier ones did. An index that was
// applied before is skipped, with empty results: that is the log being
// replayed after a start.
//
// An error is fatal: nothing of the entry was applied and nothing further will
// be, because this peer would no longer agree with the others. The results do
// not depend on anything but the entries so far (INV-HASH).
func (p *Pinset) Apply(index uint64, commands [][]byte) ([]any, error) {
	p.writer.Lock()
	defer p.writer.Unlock()
	if p.broken != nil {
		return nil, p.broken
	}
	g, err := p.acquire()
	if err != nil {
		return nil, err
	}
	defer p.release(g)
	all := make([]Result, len(commands))
	results := make([]any, len(commands))
	for i := range all {
		results[i] = &all[i]
	}
	if index <= g.meta.Applied {
		return results, nil
	}
	if err := p.apply(g, index, commands, all); err != nil {
		// After a failed write of Pebble's background the fence lets it believe
		// that all is well, and what was read meanwhile may not be there.
		if failed := g.fence.Err(); failed != nil {
			err = failed
		}
		p.broken = fmt.Errorf("apply log entry %d: %w", index, err)
		return nil, p.broken
	}
	p.notify()
	return results, nil
}

func (p *Pinset) apply(g *generation, index uint64, commands [][]byte, results []Result) error {
	if err := g.fence.Err(); err != nil {
		return err
	}
	t := newTx(g, index, p.limits, p.known)
	defer t.batch.Close()
	if err := t.carryOut(commands, results); err != nil {
		return err
	}
	if err := t.write(); err != nil {
		return err
	}
	t.show()
	p.formers.note(t.gone)
	p.lookedUp(g, t.pins.missed)
	if g.present.stale(t.meta.Pins) {
		p.surveyor.wake()
	}
	return nil
}

// carryOut gathers in the batch what the commands come to.
func (t *tx) carryOut(commands [][]byte, results []Result) error {
	decoded := make([]statepb.Command, len(commands))
	for i, data := range commands {
		if err := decodeCommand(&decoded[i], data, t.known); err != nil {
			return fmt.Errorf("command %d: %w", i, err)
		}
	}
	subjects, err := t.pins.find(decoded)
	if err != nil {
		return err
	}
	t.requests.expect(len(commands))
	t.digest.sample(t.meta.Applied, t.index)
	for i := range decoded {
		result, err := t.run(&decoded[i], subjects[i])
		if err != nil {
			return fmt.Errorf("command %d: %w", i, err)
		}
		if !result.Repeat || result.Index == 0 {
			result.Index = t.index
		}
		results[i] = result
	}
	if slices.Contains(subjects, nil) { // a command that is not about a pin
		t.digest.cluster = clusterSum(layout.Agreed(t.meta), t.members.all, t.tokens.all)
	}
	return t.finish()
}

// tx is one Apply: its writes gathered in a batch. Each part has one thing that the
// commands of an entry change, as those before left it for those that follow.
type tx struct {
	g       *generation
	index   uint64
	limits  limits
	known   uint32 // version of commands
	batch   *pebble.Batch
	meta    *statepb.Meta // a copy of the generation's
	cluster string

	pins     subjects
	peers    peerTable
	members  roster
	orders   orders
	tokens   tokenBook
	requests requestMemory
	digest   digest
	hasher   audit.PinHasher

	before, now layout.IndexKeys // of one pin; kept for their memory
	indexes     pebbledb.Runs
	gone        []departure
}

func newTx(g *generation, index uint64, limits limits, known uint32) *tx {
	batch, meta := g.db.NewBatch(), proto.Clone(g.meta).(*statepb.Meta)
	return &tx{g: g, index: index, limits: limits, known: known, batch: batch, meta: meta, cluster: g.cluster, digest: g.digest,
		pins:     subjects{g: g, batch: batch},
		peers:    peerTable{g: g, batch: batch, meta: meta, ids: *g.peers.Load(), pins: map[uint32]uint64{}},
		members:  roster{g: g, batch: batch, meta: meta, all: g.members},
		orders:   g.orders,
		tokens:   tokenBook{batch: batch, limit: limits.tokens, all: g.tokens},
		requests: requestMemory{g: g, batch: batch, meta: meta, index: index, limit: limits.requests},
		indexes:  pebbledb.NewRuns(g.db, batch),
	}
}

func (t *tx) run(c *statepb.Command, s *subject) (Result, error) {
	if allowed := layout.Agreed(t.meta); c.Version > allowed {
		return Result{}, fmt.Errorf("command has version %d, this cluster has agreed on versions up to %d", c.Version, allowed)
	}
	switch op := c.Op.(type) {
	case *statepb.Command_Pin:
		return t.pin(op.Pin, s)
	case *statepb.Command_Unpin:
		return t.unpin(op.Unpin, s)
	case *statepb.Command_PutMember:
		return t.members.put(op.PutMember)
	case *statepb.Command_RemoveMember:
		return t.members.remove(op.RemoveMember)
	case *statepb.Command_CreateToken:
		return t.tokens.create(op.CreateToken)
	case *statepb.Command_Join:
		return t.join(op.Join)
	case *statepb.Command_InitCluster:
		return t.initCluster(op.InitCluster)
	case *statepb.Command_SetRole:
		return t.members.setRole(op.SetRole)
	case *statepb.Command_RaiseVersion:
		return t.raiseVersion(op.RaiseVersion)
	case *statepb.Command_SetDraining:
		return t.members.setDraining(op.SetDraining)
	case *statepb.Command_SetMaintenance:
		return t.setMaintenance(op.SetMaintenance)
	case *statepb.Command_SetRebalance:
		return t.setRebalance(op.SetRebalance)
	case *statepb.Command_SetPolicy:
		return t.setPolicy(op.SetPolicy)
	}
	return Result{}, fmt.Errorf("command has no operation that this program knows")
}

// finish writes what is written once per entry.
func (t *tx) finish() error {
	if err := t.peers.writeCounts(); err != nil {
		return err
	}
	if err := t.writeChanges(); err != nil {
		return err
	}
	if err := t.requests.write(); err != nil {
		return err
	}
	if err := t.indexes.Join(); err != nil {
		return err
	}
	if err := t.digest.store(t.batch, t.index); err != nil {
		return err
	}
	t.meta.Applied = t.index
	return t.batch.Set(layout.KeyMeta, marshal(t.meta), nil)
}

// writeChanges adds what this entry changed to the change feed.
func (t *tx) writeChanges() error {
	changed := t.pins.changes
	if len(changed) == 0 {
		return nil
	}
	changes := &statepb.Changes{Cids: make([][]byte, len(changed))}
	for i, s := range changed {
		changes.Cids[i] = s.bytes()
	}
	if err := t.batch.Set(layout.LogKey(layout.PrefixChange, t.index), marshal(changes), nil); err != nil {
		return err
	}
	t.meta.Changes += uint64(len(changed))
	t.meta.ChangeIndexes++
	return t.trimChanges()
}

// trimChanges drops the oldest indexes of the change feed while it is too
// large. What this entry brought stays in any case.
func (t *tx) trimChanges() error {
	by := func(slack uint64) bool {
		return t.meta.Changes > t.limits.changes+slack*t.limits.changes/trimSlack ||
			t.meta.ChangeIndexes > t.limits.indexes+slack*t.limits.indexes/trimSlack
	}
	if !by(1) {
		return nil
	}
	return trim(t.g.db, t.batch, layout.PrefixChange, t.meta.ChangeFloor, func(index uint64, value []byte) (bool, error) {
		if !by(0) {
			return false, nil
		}
		changes := &statepb.Changes{}
		if err := changes.UnmarshalVTUnsafe(value); err != nil {
			return false, err
		}
		t.meta.Changes -= uint64(len(changes.Cids))
		t.meta.ChangeIndexes--
		t.meta.ChangeFloor = index
		return true, nil
	})
}

// trimSlack is the part of a limit by which it may be exceeded before what is
// too much is dropped: all at once is cheaper than a little with every Apply.
const trimSlack = 64

// trim deletes the keys of a prefix and a log index above floor, from the
// oldest, as long as fn says so. The lower bound keeps it from wading through
// what was deleted before.
func trim(db *pebble.DB, batch *pebble.Batch, prefix byte, floor uint64, fn func(index uint64, value []byte) (bool, error)) error {
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: layout.LogKey(prefix, floor+1), UpperBound: layout.After([]byte{prefix})})
	if err != nil {
		return fmt.Errorf("trim %q: %w", prefix, err)
	}
	more := true
	for ok := it.First(); ok && more; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err == nil {
			more, err = fn(binary.BigEndian.Uint64(it.Key()[1:]), value)
		}
		if err == nil && more {
			err = batch.Delete(it.Key(), nil)
		}
		if err != nil {
			return errors.Join(fmt.Errorf("trim %q: %w", prefix, err), it.Close())
		}
	}
	return errors.Join(it.Error(), it.Close())
}

// write writes the batch, with the applied index in it. It is not synced, because the
// log is the durable copy, unless members changed: a peer that lost those in a crash
// could not dial anybody who would tell it how far the log is committed.
func (t *tx) write() error {
	g := t.g
	// Readers may meet a new peer number as soon as the batch is in.
	if ids := t.peers.ids; len(t.peers.given) > 0 {
		g.peers.Store(&ids)
		maps.Copy(g.numbers, t.peers.given)
	}
	sync := pebble.NoSync
	if t.members.own {
		sync = pebble.Sync
	}
	g.present.add(t.pins.changes)
	if err := t.batch.Commit(sync); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	return g.fence.Err()
}

// show makes what was written what the pinset is.
func (t *tx) show() {
	g := t.g
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.Copy(g.peerPins, t.peers.pins)
	for _, s := range t.pins.changes {
		g.recent.put(s.c.KeyString(), s.value)
	}
	g.meta, g.cluster, g.members, g.orders, g.tokens = t.meta, t.cluster, t.members.all, t.orders, t.tokens.all
	g.digest = t.digest
	if t.members.own {
		g.changed = t.meta.Applied
	}
}

func refuse(code api.Code, format string, args ...any) Result {
	return Result{Err: api.Errorf(code, format, args...)}
}
