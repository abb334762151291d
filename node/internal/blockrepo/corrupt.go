package blockrepo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/dustin/go-humanize/english"
	"github.com/ipfs/go-cid"
	ds "github.com/ipfs/go-datastore"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/observe/alerts"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// corruptPrefix holds a record for every corrupt or lost block, by multihash, so that a crash does
// not hide that a pin is incomplete.
var corruptPrefix = ds.NewKey("/holdfast/damaged")

const (
	// maxCorruptBlocks limits how many corrupt blocks are held in memory and listed. The records on disk
	// have no limit, but the blocks of missing packs are recorded only up to half of it.
	maxCorruptBlocks = 10_000
	// maxBlockAlerts is how many corrupt blocks get an alert of their own.
	maxBlockAlerts = 20
	// readErrorAlertTTL is how long a transient read error stays in the alerts.
	readErrorAlertTTL = 10 * time.Minute
	// repairAlertTTL is how long repaired blocks stay in the alerts. A repair can finish before the
	// next report to the leader, and would otherwise appear in no alert or history.
	repairAlertTTL = time.Minute
)

// CorruptBlocks is the persistent set of blocks that are lost, unreadable or do not match their
// CIDs. Such a block counts as missing until it is overwritten or removed, so it is fetched again
// and never served (INV-BYTES). Its bytes stay on disk until then, for manual recovery.
//
// Every block has a record on disk. Up to limit of them are also in memory; the others are unlisted,
// and lookups read the disk only while there are any.
type CorruptBlocks struct {
	store   ds.Datastore  // holds the records
	changed chan struct{} // capacity 1
	logger  *slog.Logger
	limit   int // maxCorruptBlocks, except in tests
	// online reports whether a block could be fetched from another node.
	online atomic.Pointer[func() bool]
	// absentDisks returns the disks that are out of use. NewStore sets it if there are disks besides
	// the repository's; lost blocks then share one alert and are not reported as corrupt.
	absentDisks func() []string
	disks       *Disks // nil if the store has no packs

	count atomic.Int64 // all blocks, including the unlisted ones; changed under mu

	verified  atomic.Uint64 // blocks read and verified
	found     atomic.Uint64 // blocks found corrupt
	overflows atomic.Uint64 // see Overflows

	// recordsMu is held while a record is written or deleted, to keep disk and memory consistent.
	// Readers take only mu, which is held briefly and is locked after recordsMu.
	recordsMu sync.Mutex

	mu        sync.Mutex
	reasons   map[ds.Key]string // why each listed block is corrupt or lost, by datastore key
	listed    []cid.Cid         // cached result of List; nil if stale
	lost      int               // how many of count are lost rather than corrupt
	readErr   error             // last read error that was not corruption
	readErrAt time.Time
	repairs   recentRepairs
}

// recentRepairs counts the corrupt blocks that were recently replaced or removed.
type recentRepairs struct {
	count int
	block ds.Key // the most recent one
	why   string
	at    time.Time
}

// CorruptError is returned for a read of a corrupt block. If Online is set it matches
// ipld.ErrNotFound, which makes Kubo fetch the block from another node.
type CorruptError struct {
	Cid    cid.Cid
	Reason string
	Online bool // another node may be able to supply the block
}

func (e *CorruptError) Error() string {
	if meansLost(e.Reason) {
		return fmt.Sprintf("block %s is missing on this peer (%s); it must be fetched from another peer unless its disk comes back", e.Cid, e.Reason)
	}
	return fmt.Sprintf("block %s is corrupt on this peer's disk (%s); it must be fetched again from another peer", e.Cid, e.Reason)
}

// Is reports whether target is ipld.ErrNotFound and e.Online is set.
func (e *CorruptError) Is(target error) bool {
	_, notFound := target.(ipld.ErrNotFound)
	return notFound && e.Online
}

func (e *CorruptError) Unwrap() error { return api.ErrUnavailable }

// IsMissing reports whether err means that a block is absent or corrupt and has to be fetched.
func IsMissing(err error) bool {
	var corrupt *CorruptError
	return errors.Is(err, ds.ErrNotFound) || ipld.IsNotFound(err) || errors.As(err, &corrupt)
}

// OpenCorruptBlocks loads the records of earlier runs. changed is signalled whenever blocks are
// added to the set.
func OpenCorruptBlocks(ctx context.Context, store ds.Datastore, changed chan struct{}, logger *slog.Logger) (*CorruptBlocks, error) {
	d := &CorruptBlocks{store: store, changed: changed, logger: logger, limit: maxCorruptBlocks, reasons: map[ds.Key]string{}}
	offline := func() bool { return false }
	d.online.Store(&offline)
	for r, err := range d.stored(ctx) {
		if err != nil {
			return nil, err
		}
		if d.hasReturned(ctx, r) {
			if err := store.Delete(ctx, recordKey(r.block)); err != nil {
				return nil, fmt.Errorf("delete corrupt block record: %w", err)
			}
			continue
		}
		if d.tally(r.why, 1); len(d.reasons) < d.limit {
			d.reasons[r.block] = r.why
		}
	}
	if count := d.count.Load(); count > 0 {
		logger.Warn("blocks on this peer's disk are corrupt or lost; those that pins need will be fetched again", "blocks", count)
		signal(changed)
	}
	return d, nil
}

// hasReturned reports whether a lost block certainly exists again. Part of the repository may have
// been unavailable for a while, or was invisible to an older release that ran in between.
func (d *CorruptBlocks) hasReturned(ctx context.Context, r corruptRecord) bool {
	if !meansLost(r.why) {
		return false
	}
	has, err := d.store.Has(ctx, r.block)
	return has && err == nil
}

// tally adds n blocks with the reason why to the counts. The caller holds mu.
func (d *CorruptBlocks) tally(why string, n int) {
	if d.count.Add(int64(n)); meansLost(why) {
		d.lost += n
	}
}

// Reasons for lost blocks. They are the stored values of the records, so they must not
// change. reasonLost alone means that the block is in a missing pack.
const (
	reasonLost       = "it is gone"
	reasonLostNeeded = reasonLost + ", and a pin needs it"
)

func meansLost(reason string) bool { return reason == reasonLost || reason == reasonLostNeeded }

func recordKey(block ds.Key) ds.Key { return corruptPrefix.ChildString(block.BaseNamespace()) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Check returns a CorruptError if block is recorded as corrupt or lost, another error if its record
// cannot be read, and nil otherwise. It does not read the block.
func (d *CorruptBlocks) Check(block ds.Key) error {
	why, recorded, err := d.lookup(block)
	if !recorded {
		return err
	}
	return d.errorOf(block, why)
}

func (d *CorruptBlocks) errorOf(block ds.Key, why string) error {
	c, _ := pack.CidOf(block)
	return &CorruptError{Cid: c, Reason: why, Online: (*d.online.Load())()}
}

// isCorruption reports whether a read error is permanent rather than transient.
func isCorruption(err error) bool {
	return errors.Is(err, pack.ErrHashMismatch) || pebble.IsCorruptionError(err) || errors.Is(err, syscall.EIO) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// recordReadError records a failed read, as a corrupt block or as a transient error, and returns
// the error to report.
func (d *CorruptBlocks) recordReadError(ctx context.Context, block ds.Key, err error) error {
	if isCorruption(err) {
		return d.Add(ctx, block, err.Error())
	}
	if ctx.Err() == nil {
		d.mu.Lock()
		d.readErr, d.readErrAt = err, time.Now()
		d.mu.Unlock()
	}
	return err
}

// Add durably records a block as corrupt. It always returns a CorruptError, to be passed to the
// block's reader.
func (d *CorruptBlocks) Add(ctx context.Context, block ds.Key, why string) error {
	if _, err := d.record(ctx, block, why); err != nil {
		return errors.Join(d.errorOf(block, why), err)
	}
	return d.errorOf(block, why)
}

// record adds a block and reports whether it is new. It returns once the record is durable;
// concurrent calls share a sync.
func (d *CorruptBlocks) record(ctx context.Context, block ds.Key, why string) (isNew bool, err error) {
	ctx = context.WithoutCancel(ctx) // write the record even if the reader gives up
	d.recordsMu.Lock()
	_, known, _ := d.lookup(block) // if this fails, the block may be counted twice until refill corrects it
	if isNew = !known; isNew {
		d.insert(block, why)
		// A block whose record could not be written stays in memory, even beyond the limit.
		if err = d.store.Put(ctx, recordKey(block), []byte(why)); err != nil || !d.unlistIfFull(block) {
			d.logger.Error("corrupt block on disk; treating it as missing until it is fetched again", "key", block, "why", why)
		} else if why != reasonLost { // a missing pack has its own search
			d.overflows.Add(1)
		}
		signal(d.changed)
	}
	d.recordsMu.Unlock()
	if isNew && err == nil {
		err = d.store.Sync(ctx, recordKey(block))
	}
	if err != nil {
		return isNew, fmt.Errorf("record corrupt block: %w", err)
	}
	return isNew, nil
}

// insert adds a new block in memory. The caller holds recordsMu.
func (d *CorruptBlocks) insert(block ds.Key, why string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.reasons[block], d.listed = why, nil
	d.tally(why, 1)
	d.found.Add(1)
}

// RecordUnreadable records the block named by a pack.UnreadableError, so that it is fetched again
// and compaction can proceed. It returns err.
func (d *CorruptBlocks) RecordUnreadable(ctx context.Context, err error) error {
	var unreadable *pack.UnreadableError
	if errors.As(err, &unreadable) {
		_ = d.recordReadError(ctx, unreadable.Block, unreadable.Err)
	}
	return err
}

// RecordNewUnreadable is RecordUnreadable for the joined errors of a compaction. It omits those of blocks that are
// recorded already: they have an alert, and their packs wait for a repair or a shortage of space.
func (d *CorruptBlocks) RecordNewUnreadable(ctx context.Context, err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok && errors.As(err, new(*pack.UnreadableError)) {
		var left []error
		for _, one := range joined.Unwrap() {
			left = append(left, d.RecordNewUnreadable(ctx, one))
		}
		return pack.JoinFailures(left...)
	}
	if unreadable, ok := errors.AsType[*pack.UnreadableError](err); ok && d.Check(unreadable.Block) != nil {
		return nil
	}
	return d.RecordUnreadable(ctx, err)
}

// RecordMissing records that a block needed by a pin is absent. A new record is withdrawn if the
// block has arrived meanwhile or the disk cannot be queried. An existing record of a lost block is
// removed only if the block is certainly present, and that of a corrupt block is left alone.
func (d *CorruptBlocks) RecordMissing(ctx context.Context, block ds.Key) error {
	why := reasonLostNeeded
	if d.disks.InMissingPack(block) {
		if why = reasonLost; !d.hasRoomForLost() || d.disks.Stalled() {
			return nil // its pins are found without a record; see Disks.Loss
		}
	}
	isNew, _ := d.record(ctx, block, why) // if the write fails, the next GC run finds the block again
	if !isNew && !d.isLost(block) {
		return nil
	}
	has, err := d.store.Has(ctx, block)
	if !has && (err == nil || !isNew) {
		return nil
	}
	return errors.Join(err, d.clear(context.WithoutCancel(ctx), !isNew, block))
}

func (d *CorruptBlocks) isLost(block ds.Key) bool {
	why, _, _ := d.lookup(block)
	return meansLost(why)
}

// SetOnline sets the function that reports whether other nodes can be reached. Until then the
// answer is no.
func (d *CorruptBlocks) SetOnline(online func() bool) { d.online.Store(&online) }

// Counts returns how many blocks were verified, how many were found corrupt, and how many are
// corrupt now.
func (d *CorruptBlocks) Counts() (verified, found uint64, now int) {
	return d.verified.Load(), d.found.Load(), int(d.count.Load())
}

// Overflows returns how many blocks were found corrupt while the list was full.
func (d *CorruptBlocks) Overflows() uint64 { return d.overflows.Load() }

// markRepaired drops the records of blocks that were rewritten or removed.
func (d *CorruptBlocks) markRepaired(ctx context.Context, blocks ...ds.Key) error {
	return d.clear(ctx, true, blocks...)
}

// clear deletes the records of blocks. repaired is false if they were not corrupt after all. The blocks
// count as present only after a sync, because a read that has fetched one does not sync it.
func (d *CorruptBlocks) clear(ctx context.Context, repaired bool, blocks ...ds.Key) error {
	if !slices.ContainsFunc(blocks, func(block ds.Key) bool { return d.Check(block) != nil }) {
		return nil
	}
	d.recordsMu.Lock()
	defer d.recordsMu.Unlock()
	blocks, err := d.load(blocks) // so that they count as missing until the sync
	if err != nil {
		return err
	}
	for _, block := range blocks {
		if err := d.store.Delete(ctx, recordKey(block)); err != nil {
			return fmt.Errorf("delete corrupt block record: %w", err)
		}
	}
	if err := d.store.Sync(ctx, corruptPrefix); err != nil {
		return fmt.Errorf("sync repaired blocks: %w", WrapDiskFull(err))
	}
	for _, block := range blocks {
		d.remove(block, repaired)
	}
	return nil
}

func (d *CorruptBlocks) remove(block ds.Key, repaired bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	why, ok := d.reasons[block]
	if !ok { // a batch may have it twice
		return
	}
	if repaired && !d.lostWithDisk(block) {
		if time.Since(d.repairs.at) >= repairAlertTTL {
			d.repairs.count = 0
		}
		d.repairs = recentRepairs{count: d.repairs.count + 1, block: block, why: why, at: time.Now()}
	}
	delete(d.reasons, block)
	d.listed = nil
	d.tally(why, -1)
}

// List returns the corrupt and lost blocks, sorted. Of more than maxCorruptBlocks it returns only
// some, and the others as those are repaired. The slice is cached and must not be modified.
func (d *CorruptBlocks) List() []cid.Cid {
	if err := d.refill(); err != nil {
		d.logger.Warn("the list of corrupt blocks is incomplete", "err", err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.listed != nil {
		return d.listed
	}
	out := make([]cid.Cid, 0, len(d.reasons))
	for block := range d.reasons {
		if c, ok := pack.CidOf(block); ok {
			out = append(out, c)
		}
	}
	slices.SortFunc(out, func(a, b cid.Cid) int { return strings.Compare(a.KeyString(), b.KeyString()) })
	d.listed = out
	return out
}

// Conditions returns the alerts for lost and corrupt blocks, recent repairs and recent read errors.
func (d *CorruptBlocks) Conditions(now time.Time) []api.Condition {
	all, total, out := d.summarizeLost(d.List())
	d.mu.Lock()
	defer d.mu.Unlock()
	all = all[:min(len(all), maxBlockAlerts)]
	for _, c := range all {
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertDamage, Subject: c.String(), Count: 1, Cids: api.NewCidList(api.NewCid(c)),
			Detail: fmt.Sprintf("block %s is corrupt on this peer's disk (%s); it counts as missing until it is fetched from another peer or, "+
				"if nothing needs it, garbage collected ('cluster-ctl ipfs gc')", c, d.reasons[Key(c)])})...)
	}
	if more := total - len(all); more > 0 {
		text := fmt.Sprintf("%d more blocks are corrupt on this peer's disk", more)
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertDamage, Count: uint64(more), Detail: text})...)
	}
	if r := d.repairs; r.count > 0 && now.Sub(r.at) < repairAlertTTL {
		c, _ := pack.CidOf(r.block)
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertDamage, Subject: "repaired", Count: uint64(r.count), Cids: api.NewCidList(api.NewCid(c)),
			Detail: fmt.Sprintf("%s on this peer's disk %s repaired or removed by GC, most recently %s (%s)",
				english.Plural(r.count, "corrupt block", ""), english.PluralWord(r.count, "was", "were"), c, r.why)})...)
	}
	if d.readErr != nil && now.Sub(d.readErrAt) < readErrorAlertTTL {
		out = append(out, alerts.Raise(api.Condition{Name: api.AlertRead, Detail: fmt.Sprintf(
			"a block could not be read from this peer's disk at %s: %v; "+
				"requests for such blocks and garbage collection fail until the cause is fixed",
			d.readErrAt.UTC().Format(time.RFC3339), d.readErr)})...)
	}
	return out
}
