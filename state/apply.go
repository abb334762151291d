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

// limits bounds the replicated tables. All peers must use the same values: changing one changes the
// effect of old log entries and requires a new CommandVersion.
type limits struct {
	requests uint64 // minimum number of request IDs kept to detect retries
	changes  uint64 // maximum number of CIDs in the change feed
	indexes  uint64 // maximum number of log entries in the change feed
	tokens   int    // maximum number of join tokens
	events   uint64 // maximum size of the event log, in bytes
}

// defaultLimits allows about 15 MB for requests and 10 MB for changes.
var defaultLimits = limits{requests: 100_000, changes: 250_000, indexes: 100_000, tokens: 1_000, events: 32 << 20}

// Apply executes the commands of one log entry in order and returns one *Result for each. Later
// commands see the effects of earlier ones. An index that was already applied, as when the log is
// replayed after a restart, is skipped with empty results.
//
// An error is fatal: none of the entry is applied, and later entries are rejected because this
// replica would diverge from the others. The results depend only on the entries applied so far (INV-HASH).
func (p *Pinset) Apply(index uint64, commands [][]byte) ([]any, error) {
	p.writer.Lock()
	defer p.writer.Unlock()
	if p.failed != nil {
		return nil, p.failed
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
		// A failed background write is the likely cause: g.fence hides write errors from Pebble, which may
		// then look for data that was never written.
		if failed := g.fence.Err(); failed != nil {
			err = failed
		}
		p.failed = fmt.Errorf("apply log entry %d: %w", index, err)
		return nil, p.failed
	}
	p.cache.Fit(p.Size())
	p.notify()
	p.cache.OffsetMemTables(g.db)
	return results, nil
}

func (p *Pinset) apply(g *generation, index uint64, commands [][]byte, results []Result) error {
	if err := g.fence.Err(); err != nil {
		return err
	}
	t := newTx(g, index, p.limits, p.maxVersion)
	defer t.batch.Close()
	if err := t.execute(commands, results); err != nil {
		return err
	}
	if err := t.commit(); err != nil {
		return err
	}
	t.publish()
	p.formerHolders.record(t.departures)
	p.recordMisses(g, t.pins.missed)
	if g.filter.stale(t.meta.Pins) {
		p.filterBuilder.wake()
	}
	return nil
}

// execute decodes and runs the commands, collecting their writes in the batch.
func (t *tx) execute(commands [][]byte, results []Result) error {
	decoded := make([]statepb.Command, len(commands))
	for i, data := range commands {
		if err := decodeCommand(&decoded[i], data, t.maxVersion); err != nil {
			return fmt.Errorf("command %d: %w", i, err)
		}
	}
	pins, err := t.pins.resolve(decoded)
	if err != nil {
		return err
	}
	t.requests.reserve(len(commands))
	t.digest.sample(t.meta.Applied, t.index)
	for i := range decoded {
		result, err := t.run(&decoded[i], pins[i])
		if err != nil {
			return fmt.Errorf("command %d: %w", i, err)
		}
		if !result.Repeat || result.Index == 0 {
			result.Index = t.index
		}
		results[i] = result
	}
	if slices.Contains(pins, nil) { // some command does not refer to a pin
		t.digest.cluster = clusterSum(layout.EnabledVersion(t.meta), t.members.all, t.tokens.all)
	}
	return t.finish()
}

// tx is the transaction of one Apply. It collects the writes in a batch, and its tables show each
// command the effects of the earlier commands in the entry.
type tx struct {
	g          *generation
	index      uint64
	limits     limits
	maxVersion uint32 // highest supported command version
	batch      *pebble.Batch
	meta       *statepb.Meta // a copy of g.meta
	cluster    string

	pins     txPins
	peers    peerTable
	members  memberTable
	ops      clusterOps
	tokens   tokenTable
	requests requestTable

	records    recordTable
	namespaces namespaceTable
	audit      auditLog
	events     eventLog

	digest digest
	hasher audit.PinHasher

	oldKeys, newKeys layout.IndexKeys // buffers reused for each pin
	indexes          pebbledb.Runs
	departures       []departure
	feeds            map[string][][]byte // changed CIDs by namespace, except the default one
	layouts          map[string]*txPin   // the last pin that this entry gave each layout
}

func newTx(g *generation, index uint64, limits limits, known uint32) *tx {
	batch, meta := g.db.NewBatch(), proto.Clone(g.meta).(*statepb.Meta)
	return &tx{g: g, index: index, limits: limits, maxVersion: known, batch: batch, meta: meta, cluster: g.cluster, digest: g.digest,
		pins:       txPins{g: g, batch: batch},
		peers:      peerTable{g: g, batch: batch, meta: meta, ids: *g.peers.Load(), pins: map[uint32]uint64{}},
		members:    memberTable{g: g, batch: batch, meta: meta, all: g.members},
		ops:        g.ops,
		tokens:     tokenTable{batch: batch, limit: limits.tokens, all: g.tokens},
		requests:   requestTable{g: g, batch: batch, meta: meta, index: index, limit: limits.requests},
		records:    recordTable{db: g.db, batch: batch, meta: meta},
		namespaces: namespaceTable{stored: g.namespaces},
		indexes:    pebbledb.NewRuns(g.db, batch),
	}
}

// version returns the command version that is enabled.
func (t *tx) version() uint32 { return layout.EnabledVersion(t.meta) }

func (t *tx) run(c *statepb.Command, s *txPin) (Result, error) {
	if allowed := layout.EnabledVersion(t.meta); c.Version > allowed {
		return Result{}, fmt.Errorf("command has version %d, but the cluster has only enabled versions up to %d", c.Version, allowed)
	}
	switch op := c.Op.(type) {
	case *statepb.Command_Pin:
		return t.pin(op.Pin, s)
	case *statepb.Command_Unpin:
		return t.unpin(op.Unpin, s)
	case *statepb.Command_Stripe:
		return t.stripe(op.Stripe)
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
	return t.runNamespaceCommand(c, s)
}

// runNamespaceCommand is run for the operations since api.NamespacesSince.
func (t *tx) runNamespaceCommand(c *statepb.Command, s *txPin) (Result, error) {
	switch op := c.Op.(type) {
	case *statepb.Command_Claim:
		return t.claim(op.Claim, s)
	case *statepb.Command_Record:
		return t.recordOnce(op.Record, s)
	case *statepb.Command_SetSizes:
		return Result{}, t.setSizes(op.SetSizes)
	case *statepb.Command_PutNamespace:
		return t.putNamespaceOnce(op.PutNamespace)
	case *statepb.Command_RemoveNamespace:
		return once(t, op.RemoveNamespace, "remove namespace "+string(op.RemoveNamespace.Name), t.removeNamespace)
	case *statepb.Command_PutApiToken:
		return once(t, op.PutApiToken, "put token "+string(op.PutApiToken.Id), t.putAPIToken)
	case *statepb.Command_RemoveApiToken:
		return once(t, op.RemoveApiToken, "remove token "+string(op.RemoveApiToken.Id), t.removeAPIToken)
	case *statepb.Command_SuspendNamespace:
		return once(t, op.SuspendNamespace, string(op.SuspendNamespace.By.Action)+" "+string(op.SuspendNamespace.Name), t.suspendNamespace)
	case *statepb.Command_UseApiTokens:
		return Result{}, t.useAPITokens(op.UseApiTokens)
	case *statepb.Command_Audit:
		return once(t, op.Audit, "audit", t.addAudit)
	case *statepb.Command_TrimAudit:
		return Result{}, t.trimAudit(op.TrimAudit)
	case *statepb.Command_SettlePins:
		return t.settlePins(op.SettlePins)
	case *statepb.Command_RecordEvents:
		return t.recordEvents(op.RecordEvents)
	case *statepb.Command_RenewEventIds:
		t.meta.EventIdSalt = op.RenewEventIds.Salt
		return Result{}, nil
	}
	return t.runWebhookCommand(c)
}

// finish adds the once-per-entry writes to the batch.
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
	if err := t.writeNamespaces(); err != nil { // after writeChanges, which can raise a namespace's ChangeFloor
		return err
	}
	if err := t.writeAudit(); err != nil {
		return err
	}
	if err := t.writeEvents(); err != nil {
		return err
	}
	t.digest.tenancy = tenancySum(t.meta)
	if err := t.indexes.Join(); err != nil {
		return err
	}
	if err := t.digest.store(t.batch, t.index); err != nil {
		return err
	}
	t.meta.Applied = t.index
	return t.batch.Set(layout.KeyMeta, marshal(t.meta), nil)
}

// trimSlack lets a table exceed its limit by 1/trimSlack before it is trimmed. Trimming in bulk is
// cheaper than trimming in every Apply.
const trimSlack = 64

// trim deletes the log keys with the given prefix and an index above floor, oldest first, until fn
// returns false. Starting at floor avoids scanning the tombstones of earlier trims.
func trim(db *pebble.DB, batch *pebble.Batch, prefix byte, floor uint64, fn func(index uint64, value []byte) (bool, error)) error {
	it, err := db.NewIter(&pebble.IterOptions{LowerBound: layout.LogKey(prefix, floor+1), UpperBound: layout.PrefixEnd([]byte{prefix})})
	if err != nil {
		return fmt.Errorf("delete old records with key prefix %q: %w", prefix, err)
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
			return errors.Join(fmt.Errorf("delete old records with key prefix %q: %w", prefix, err), it.Close())
		}
	}
	return errors.Join(it.Error(), it.Close())
}

// commit writes the batch, which includes the applied index. The Raft log is the durable copy, so
// the batch is synced only if members changed: a peer that lost them in a crash could not dial any
// peer to learn the commit index. It is also synced for restrictions that must hold until a leader is found.
func (t *tx) commit() error {
	g := t.g
	// Publish new peer numbers first: readers can see them as soon as the batch is committed.
	if ids := t.peers.ids; len(t.peers.assigned) > 0 {
		g.peers.Store(&ids)
		maps.Copy(g.numbers, t.peers.assigned)
	}
	sync := pebble.NoSync
	if t.members.cloned || t.records.durable {
		sync = pebble.Sync
	}
	g.filter.add(t.pins.changes)
	if err := t.batch.Commit(sync); err != nil {
		return fmt.Errorf("write to the pinset database: %w", err)
	}
	return g.fence.Err()
}

// publish updates the in-memory state to match the committed batch.
func (t *tx) publish() {
	g := t.g
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.Copy(g.peerPins, t.peers.pins)
	for _, s := range t.pins.changes {
		g.recent.put(s.c.KeyString(), s.value)
	}
	g.meta, g.cluster, g.members, g.ops, g.tokens = t.meta, t.cluster, t.members.all, t.ops, t.tokens.all
	g.digest = t.digest
	t.namespaces.publish()
	if t.members.cloned {
		g.membersChanged = t.meta.Applied
	}
}

func reject(code api.Code, format string, args ...any) Result {
	return Result{Err: api.Errorf(code, format, args...)}
}
