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
	"github.com/ipfs/go-datastore/query"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/internal/pack"
)

// damagedPrefix holds a record for every block that was found damaged, by its
// multihash: a crash must not let a hole in a pin be forgotten.
var damagedPrefix = ds.NewKey("/holdfast/damaged")

const (
	// damageLimit bounds how many damaged blocks are remembered. A disk with
	// more of them is beyond mending block by block: further ones are errors at
	// every read, and nothing else.
	damageLimit = 10_000
	// damageShown is how many of them are told of one by one.
	damageShown = 20
	// readErrorAge is how long a read that failed for a while is told of.
	readErrorAge = 10 * time.Minute
	// repairAge is how long repaired damage is still reported. A repair can be faster than the
	// next report to the leader, and would then be in no alert and no history.
	repairAge = time.Minute
)

// Damage knows the blocks of the store whose bytes are not what their CIDs say,
// or cannot be read. Such a block counts as missing, so that it can be fetched
// again, until good bytes have been written over it or it was removed. It stays
// where it is until then: whoever comes with better tools may still get at it. So no
// block is served or counted as present whose bytes are not its CID's (INV-BYTES).
type Damage struct {
	store   ds.Datastore  // of the records
	changed chan struct{} // has room for one
	logger  *slog.Logger
	// online says whether another node can be asked, who could have the block.
	online atomic.Pointer[func() bool]

	count atomic.Int64 // of reasons: nearly always none, and every read asks

	verified atomic.Uint64 // blocks that were read and are whole
	found    atomic.Uint64 // blocks that turned out to be damaged

	// records is held while a record is written or deleted, so that the disk has in the end
	// what the memory has. Readers do not wait for it: mu is taken after it, and for moments.
	records sync.Mutex

	mu      sync.Mutex
	reasons map[ds.Key]string // by the block's key in the store
	listed  []cid.Cid         // see List; nil: they have changed
	more    bool              // there were more than damageLimit
	failed  error             // of the last read that failed otherwise
	at      time.Time         // when
	repairs repairs
}

// repairs are the damaged blocks that were replaced or removed recently.
type repairs struct {
	count int
	block ds.Key // the last one
	why   string
	at    time.Time
}

// DamagedError is what a read of a damaged block returns. Where another node
// can be asked it is one of "not found", which makes those who read ask there.
type DamagedError struct {
	Cid    cid.Cid
	Why    string
	Online bool // another node can be asked
}

func (e *DamagedError) Error() string {
	return fmt.Sprintf("block %s is damaged on this peer's disk (%s); it must be fetched again from another peer", e.Cid, e.Why)
}

// Is makes errors.Is and ipld.IsNotFound find what it stands for.
func (e *DamagedError) Is(target error) bool {
	_, notFound := target.(ipld.ErrNotFound)
	return notFound && e.Online
}

// Unwrap gives it a code.
func (e *DamagedError) Unwrap() error { return api.ErrUnavailable }

// IsMissing says whether a block that could not be read has to be fetched.
func IsMissing(err error) bool {
	var damaged *DamagedError
	return errors.Is(err, ds.ErrNotFound) || ipld.IsNotFound(err) || errors.As(err, &damaged)
}

// OpenDamage reads what earlier runs found.
func OpenDamage(ctx context.Context, store ds.Datastore, changed chan struct{}, logger *slog.Logger) (*Damage, error) {
	d := &Damage{store: store, changed: changed, logger: logger, reasons: map[ds.Key]string{}}
	offline := func() bool { return false }
	d.online.Store(&offline)
	found, err := store.Query(ctx, query.Query{Prefix: damagedPrefix.String()})
	if err != nil {
		return nil, fmt.Errorf("list damaged blocks: %w", err)
	}
	defer found.Close()
	for r := range found.Next() {
		if r.Error != nil {
			return nil, fmt.Errorf("list damaged blocks: %w", r.Error)
		}
		d.reasons[ds.NewKey("/blocks/"+ds.RawKey(r.Key).BaseNamespace())] = string(r.Value)
	}
	if err := d.findAgain(ctx); err != nil {
		return nil, err
	}
	d.count.Store(int64(len(d.reasons)))
	if len(d.reasons) > 0 {
		logger.Warn("blocks on this peer's disk are damaged or gone; what pins need of them is fetched again", "blocks", len(d.reasons))
		signal(changed)
	}
	return d, nil
}

// findAgain forgets blocks that were gone and are there again, as when a part of the
// repository was missing for a while, or a program was at work that does not know of it.
func (d *Damage) findAgain(ctx context.Context) error {
	for block, why := range d.reasons {
		if !strings.HasPrefix(why, goneWhy) {
			continue
		}
		has, err := d.store.Has(ctx, block)
		if err != nil || !has {
			continue // it is read again when somebody wants it
		}
		if err := d.store.Delete(ctx, recordOf(block)); err != nil {
			return fmt.Errorf("forget damaged block: %w", err)
		}
		delete(d.reasons, block)
	}
	return nil
}

// goneWhy begins the reason in the record of a block that is not there at all, and is all of
// it where nobody knows yet whether anything needs the block.
const (
	goneWhy   = "it is gone"
	neededWhy = goneWhy + ", and a pin needs it"
)

func recordOf(block ds.Key) ds.Key { return damagedPrefix.ChildString(block.BaseNamespace()) }

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Known returns the error for a block that is damaged as far as is known, else nil.
func (d *Damage) Known(block ds.Key) error {
	if d.count.Load() == 0 {
		return nil
	}
	d.mu.Lock()
	why, ok := d.reasons[block]
	d.mu.Unlock()
	if !ok {
		return nil
	}
	return d.errorOf(block, why)
}

func (d *Damage) errorOf(block ds.Key, why string) error {
	c, _ := pack.CidOf(block)
	return &DamagedError{Cid: c, Why: why, Online: (*d.online.Load())()}
}

// isDamage says whether an error of the store means that what it was to read is
// not there any more, rather than that it cannot be read just now.
func isDamage(err error) bool {
	return errors.Is(err, pack.ErrOtherBytes) || pebble.IsCorruptionError(err) || errors.Is(err, syscall.EIO) ||
		errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// failedRead takes an error of reading a block, and returns that for the reader.
func (d *Damage) failedRead(ctx context.Context, block ds.Key, err error) error {
	if isDamage(err) {
		return d.Add(ctx, block, err.Error())
	}
	if ctx.Err() == nil {
		d.mu.Lock()
		d.failed, d.at = err, time.Now()
		d.mu.Unlock()
	}
	return err
}

// Add remembers a block as damaged, here and on the disk, and returns the error
// for whoever wanted to read it.
func (d *Damage) Add(ctx context.Context, block ds.Key, why string) error {
	if _, err := d.remember(ctx, block, why); err != nil {
		return errors.Join(d.errorOf(block, why), err)
	}
	return d.errorOf(block, why)
}

// remember says whether the block was not known to be damaged. It returns when that is on the
// disk; many who find damage at a time share a sync.
func (d *Damage) remember(ctx context.Context, block ds.Key, why string) (isNew bool, err error) {
	ctx = context.WithoutCancel(ctx) // the reader's end must not keep it from being written
	d.records.Lock()
	if isNew = d.note(block, why); isNew {
		err = d.store.Put(ctx, recordOf(block), []byte(why))
	}
	d.records.Unlock()
	if isNew && err == nil {
		err = d.store.Sync(ctx, recordOf(block))
	}
	if err != nil {
		return isNew, fmt.Errorf("remember damaged block: %w", err)
	}
	return isNew, nil
}

// note remembers a block in memory, unless it is known or there are too many.
func (d *Damage) note(block ds.Key, why string) (isNew bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, known := d.reasons[block]; known {
		return false
	}
	if len(d.reasons) >= damageLimit {
		d.more = true
		return false
	}
	d.reasons[block], d.listed = why, nil
	d.found.Add(1)
	d.count.Store(int64(len(d.reasons)))
	signal(d.changed)
	d.logger.Error("a block is damaged on the disk; it counts as missing until it was fetched again", "key", block, "why", why)
	return true
}

// Unreadable remembers the block that a collection of packs could not read, and returns
// its error: once the block was fetched again nothing is in the way.
func (d *Damage) Unreadable(ctx context.Context, err error) error {
	var unreadable *pack.UnreadableError
	if errors.As(err, &unreadable) {
		_ = d.failedRead(ctx, unreadable.Block, unreadable.Err)
	}
	return err
}

// Hole remembers that a block is gone which a pin needs, unless it came meanwhile, or the disk
// cannot say whether it did. One that counted as gone before is asked for again, and stays so
// until the disk says that it is there. One that is there and known to be damaged stays so.
func (d *Damage) Hole(ctx context.Context, block ds.Key) error {
	isNew, _ := d.remember(ctx, block, neededWhy) // if that fails, the next collection finds it again
	if !isNew && !d.isGone(block) {
		return nil
	}
	has, err := d.store.Has(ctx, block)
	if !has && (err == nil || !isNew) {
		return nil
	}
	return errors.Join(err, d.clear(context.WithoutCancel(ctx), !isNew, block))
}

func (d *Damage) isGone(block ds.Key) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return strings.HasPrefix(d.reasons[block], goneWhy)
}

// AskOthers tells it how to know whether another node can be asked; until then
// none can.
func (d *Damage) AskOthers(online func() bool) { d.online.Store(&online) }

// Counts tells how many blocks were read and are whole, how many turned out to be
// damaged, and how many are now.
func (d *Damage) Counts() (verified, found uint64, now int) {
	return d.verified.Load(), d.found.Load(), int(d.count.Load())
}

// mended forgets blocks that were written anew or removed.
func (d *Damage) mended(ctx context.Context, blocks ...ds.Key) error {
	return d.clear(ctx, true, blocks...)
}

// clear deletes the records of blocks. repaired is false if they were not damaged after all.
func (d *Damage) clear(ctx context.Context, repaired bool, blocks ...ds.Key) error {
	if !slices.ContainsFunc(blocks, func(block ds.Key) bool { return d.Known(block) != nil }) {
		return nil
	}
	d.records.Lock()
	defer d.records.Unlock()
	for _, block := range blocks {
		if d.Known(block) == nil {
			continue
		}
		if err := d.store.Delete(ctx, recordOf(block)); err != nil {
			return fmt.Errorf("forget damaged block: %w", err)
		}
		d.forget(block, repaired)
	}
	return nil
}

func (d *Damage) forget(block ds.Key, repaired bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if repaired {
		if time.Since(d.repairs.at) >= repairAge {
			d.repairs.count = 0
		}
		d.repairs = repairs{count: d.repairs.count + 1, block: block, why: d.reasons[block], at: time.Now()}
	}
	delete(d.reasons, block)
	d.listed, d.more = nil, false
	d.count.Store(int64(len(d.reasons)))
}

// List returns the damaged blocks, in the order of their keys. It is not to be changed: who looks
// for pins with damage asks for it again and again.
func (d *Damage) List() []cid.Cid {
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

// Conditions tells of damaged blocks, the first damageShown of them one by one,
// and of recent repairs and failed reads.
func (d *Damage) Conditions(now time.Time) []api.Condition {
	all := d.List()
	d.mu.Lock()
	defer d.mu.Unlock()
	var out []api.Condition
	for _, c := range all[:min(len(all), damageShown)] {
		out = append(out, api.Condition{Name: api.AlertDamage, Subject: c.String(), Message: fmt.Sprintf(
			"block %s is damaged on this peer's disk (%s); it counts as missing until it was fetched again from another peer or, if nothing needs it, until garbage is collected ('cluster-ctl ipfs gc'); check the disk and the memory of the machine",
			c, d.reasons[Key(c)])})
	}
	if more := len(all) - damageShown; more > 0 {
		text := fmt.Sprintf("%d further blocks are damaged on this peer's disk; check it, and replace the peer if it goes on", more)
		if d.more {
			text = fmt.Sprintf("more than %d blocks are damaged on this peer's disk; replace the disk or the peer", damageLimit)
		}
		out = append(out, api.Condition{Name: api.AlertDamage, Message: text})
	}
	if r := d.repairs; r.count > 0 && now.Sub(r.at) < repairAge {
		c, _ := pack.CidOf(r.block)
		out = append(out, api.Condition{Name: api.AlertDamage, Subject: "repaired", Message: fmt.Sprintf(
			"%s on this peer's disk %s repaired or collected, the last being %s (%s); check the disk and the memory of the machine",
			english.Plural(r.count, "damaged block", ""), english.PluralWord(r.count, "was", "were"), c, r.why)})
	}
	if d.failed != nil && now.Sub(d.at) < readErrorAge {
		out = append(out, api.Condition{Name: api.AlertRead, Message: fmt.Sprintf(
			"a block could not be read from this peer's disk at %s: %v; blocks that cannot be read are errors to whoever asks for them, and nothing is collected meanwhile",
			d.at.UTC().Format(time.RFC3339), d.failed)})
	}
	return out
}
