package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxSingleWrites limits the concurrent writes of records that cannot be sent in bulk. Concurrent
// writes share Raft log entries.
const maxSingleWrites = 64

// changer applies one batch of an import. After an error, part of the batch may have been applied.
type changer struct {
	cluster *cluster.Cluster
	pinset  *state.Pinset
	kinds   records.Restorers
	before  uint64    // log index at the start; a result with a higher one counts as changed
	holders []peer.ID // if set, they replace the holders that imported pins name
	keeps   bool      // see api.Import.KeepExisting

	mu     sync.Mutex
	result importer.ImportResult
}

// change is a method of changer that applies a batch.
type change func(*changer, context.Context, *importer.Lines) error

// apply runs the change for lines and returns its counts. pinset must have applied the log up to
// the index before.
func (do change) apply(ctx context.Context, via *cluster.Cluster, pinset *state.Pinset, kinds records.Restorers,
	before uint64, lines *importer.Lines) (importer.ImportResult, error) {
	c := &changer{cluster: via, pinset: pinset, kinds: kinds, before: before}
	err := do(c, ctx, lines)
	return c.result, errors.Join(err, context.Cause(ctx)) // Bulk skips lines after cancellation
}

// count records one pin or claim as failed, changed or unchanged. subject names it, and index is
// the log index of its last change.
func (c *changer) count(subject importer.ImportFailure, index uint64, err *api.Error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil:
		subject.Error = err
		c.result.Failed = append(c.result.Failed, subject)
	case index > c.before:
		c.result.Changed++
	default:
		c.result.Unchanged++
	}
}

func errUnreadable(err error) error {
	return api.Errorf(api.CodeInvalid, "read the records to import or remove: %w", err)
}

// importPins stores pins and claims in one bulk write, and then the replicated records.
func (c *changer) importPins(ctx context.Context, pins *importer.Lines) error {
	// A bulk write starts a new chunk whenever a CID repeats. So claims (a namespace's pin requests)
	// are sent in rounds, each with at most one claim per CID.
	var rounds [][]backup.Record
	var unread error
	var stored []state.Record
	c.bulk(ctx, func(yield func(backup.Record) bool) {
		claimsOn := map[api.Cid]int{}
		for record, err := range pins.All() {
			if err != nil {
				unread = errUnreadable(err)
				return
			}
			if saved, ok := c.recordIn(record); ok {
				stored = append(stored, saved)
				continue
			}
			if len(record.Claims) == 0 {
				if !yield(record) {
					return
				}
				continue
			}
			round := claimsOn[record.Pin.Cid]
			if claimsOn[record.Pin.Cid]++; round == len(rounds) {
				rounds = append(rounds, nil)
			}
			rounds[round] = append(rounds[round], record)
		}
		slices.Values(slices.Concat(rounds...))(yield)
	}, c.importLine)
	if unread != nil {
		return unread
	}
	return c.changeRecords(ctx, stored, c.restoreRecord)
}

func (c *changer) importLine(record backup.Record) api.BulkLine {
	pin := record.Pin
	if len(c.holders) > 0 {
		pin.Allocations = c.holders
	}
	line := api.BulkLine{Cid: pin.Cid, Options: pin.PinOptions, Import: &api.Import{Timestamp: pin.Timestamp, Allocations: pin.Allocations, KeepExisting: c.keeps}}
	line.Import.Sharding, line.Import.ShardOf, line.Import.Stripe = pin.Sharding, pin.ShardOf, pin.Stripe
	if len(record.Claims) > 0 {
		claim := record.Claims[0]
		line.Options, line.Import.Timestamp, line.Import.Claim = claim.Options, claim.Created, &claim
		claim.Options = api.PinOptions{} // the line has them
	}
	line.Err = api.AsError(c.adaptManaged(&line))
	return line
}

// bulk submits one line per record and counts the results.
func (c *changer) bulk(ctx context.Context, records func(func(backup.Record) bool), toLine func(backup.Record) api.BulkLine) {
	var claims sync.Map // line number to the ImportFailure that names its claim
	lines := func(yield func(api.BulkLine) bool) {
		var line api.BulkLine // declared once, because validation moves it to the heap
		for record := range records {
			number := line.Line + 1
			line = toLine(record)
			line.Line = number
			line.Err = cmp.Or(line.Err, api.AsError(line.Options.Validate()))
			if len(record.Claims) > 0 {
				claims.Store(number, importer.FailureOf(record))
			}
			if !yield(line) {
				return
			}
		}
	}
	for result := range c.cluster.Bulk(ctx, lines) {
		subject := importer.ImportFailure{Cid: result.Cid}
		if claim, ok := claims.Load(result.Line); ok {
			subject = claim.(importer.ImportFailure)
		} else if result.Err != nil && result.Err.Code == api.CodeNotFound {
			result.Err, result.Index = nil, 0 // already unpinned
		}
		c.count(subject, result.Index, result.Err)
	}
}

// removePins removes records, pins and claims, even protected ones: the command has already told the user
// how many of them are protected.
func (c *changer) removePins(ctx context.Context, pins *importer.Lines) error {
	var plain []backup.Record
	var stored []state.Record
	claimed := map[api.Cid][]backup.Record{}
	for record, err := range pins.All() {
		if err != nil {
			return errUnreadable(err)
		}
		if record.Stored != nil {
			stored = append(stored, *record.Stored)
			continue
		}
		// A default-namespace pin has become a claim if the import pinned its CID in another namespace.
		current, _, err := c.pinset.Get(record.Pin.Cid.Cid)
		if err != nil {
			return err
		}
		if len(record.Claims) > 0 || current.Claimed {
			claimed[record.Pin.Cid] = append(claimed[record.Pin.Cid], record)
		} else {
			plain = append(plain, record)
		}
	}
	if err := c.changeRecords(ctx, stored, c.removeRecord); err != nil {
		return err
	}
	c.bulk(ctx, slices.Values(plain), func(record backup.Record) api.BulkLine {
		return api.BulkLine{Cid: record.Pin.Cid, Unpin: true, Revision: record.Pin.Revision, Force: true}
	})
	var removing errgroup.Group
	removing.SetLimit(maxSingleWrites)
	for _, records := range claimed {
		removing.Go(func() error {
			for _, record := range records {
				index, err := c.removeClaim(ctx, record)
				c.count(importer.FailureOf(record), index, api.AsError(err))
			}
			return nil
		})
	}
	return removing.Wait()
}

// removeClaim removes a claim (one namespace's pin request) unless it is gone or was made again
// since the dump. It compares creation times, because every claim on the CID changes the pin's
// revision. The index is 0 if nothing was removed.
func (c *changer) removeClaim(ctx context.Context, record backup.Record) (index uint64, err error) {
	dumped := state.PlainClaim(record.Pin)
	if len(record.Claims) > 0 {
		dumped = record.Claims[0]
	}
	// Read the revision first: if it is still current at the leader, so are the claims.
	pin, exists, err := c.pinset.Get(dumped.ID.Cid.Cid)
	if err != nil || !exists {
		return 0, err
	}
	claims, err := c.pinset.ClaimsOf(dumped.Namespace, dumped.ID.Cid.Cid)
	if !slices.ContainsFunc(claims, func(claim api.Claim) bool {
		return claim.ID == dumped.ID && claim.LastRequested().Equal(dumped.LastRequested())
	}) {
		return 0, err
	}
	result, err := c.cluster.Unpin(api.WithCaller(ctx, api.Caller{Namespace: dumped.Namespace}),
		api.UnpinRequest{Cid: dumped.ID.Cid, Claim: &dumped.ID.Key, Revision: pin.Revision, Force: true})
	if errors.Is(err, api.ErrNotFound) {
		return 0, nil
	}
	if err == nil {
		_, err = c.cluster.ReadAt(ctx, api.ReadPoint{Index: result.Index}) // the next claim needs the new revision
	}
	return result.Index, err
}

// importTenants stores namespaces and tokens.
func (c *changer) importTenants(ctx context.Context, records *importer.Lines) error {
	storing, ctx := errgroup.WithContext(ctx)
	storing.SetLimit(maxSingleWrites)
	for record, err := range records.All() {
		storing.Go(func() error {
			switch {
			case err != nil:
				return errUnreadable(err)
			case record.Namespace != nil:
				return c.cluster.ImportNamespace(ctx, record.Namespace.Namespace, record.Namespace.Days)
			case record.Token != nil:
				return c.cluster.PutAPIToken(ctx, *record.Token)
			}
			return api.Errorf(api.CodeInvalid, "expected a namespace or a token, got the pin %s", record.Pin.Cid)
		})
	}
	return storing.Wait()
}
