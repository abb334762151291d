package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
	"github.com/holdfast-ipfs/holdfast/state"
)

// omittedNotes says what an export of a namespace, or of all if it is empty, omits because it has a secret.
func omittedNotes(pinset *state.Pinset, namespace string) []string {
	notes, counts := omittedWebhooksNote(pinset, namespace), map[string]int{}
	for record := range pinset.Records("", cmp.Or(namespace, api.AllNamespaces)) { // the export itself fails on a read error
		if record.HasSecret && record.Kind != join.SecretKind { // a new cluster has its own
			counts[record.Kind]++
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		if kind == "settings" {
			notes = append(notes, "an export has no cluster-wide settings or passwords; save the output of 'cluster-ctl config get', and set them again in a new cluster")
			continue
		}
		if kind == "name" {
			notes = append(notes, "an export has no IPNS names or keys; save them with 'cluster-ctl backup run --recipient KEY', or "+
				"list them with 'cluster-ctl name ls --all-namespaces', and save each with 'cluster-ctl name export'")
			continue
		}
		notes = append(notes, fmt.Sprintf("an export has no records with a secret (%d of kind %s omitted); "+
			"after an import into a new cluster, add them again", counts[kind], kind))
	}
	return notes
}

// recordIn returns the replicated record in an item of an import. Earlier releases exported follows and
// publications as claims, which stay claims while the cluster has no table.
func (c *changer) recordIn(item backup.Record) (state.Record, bool) {
	switch {
	case item.Stored != nil:
		return *item.Stored, true
	case len(item.Claims) > 0 && c.pinset.Version() >= state.RecordsSince:
		return records.FromClaim(item.Claims[0])
	}
	return state.Record{}, false
}

func (c *changer) restoreRecord(ctx context.Context, saved state.Record) (changed bool, err error) {
	return records.NewTable(c.cluster, c.pinset).Restore(ctx, saved, c.kinds)
}

func (c *changer) removeRecord(ctx context.Context, record state.Record) (changed bool, err error) {
	err = records.NewTable(c.cluster, c.pinset).Remove(ctx, record.RecordKey, record.Kind+"_remove")
	if errors.Is(err, api.ErrNotFound) {
		return false, nil
	}
	return true, err
}

// changeRecords calls do for each record, concurrently, and counts the results.
func (c *changer) changeRecords(ctx context.Context, all []state.Record, do func(context.Context, state.Record) (changed bool, err error)) error {
	changing, ctx := errgroup.WithContext(caller.Self(ctx))
	changing.SetLimit(maxSingleWrites)
	for _, record := range all {
		changing.Go(func() error {
			changed, err := do(ctx, record)
			if err != nil {
				return api.Errorf(api.CodeOf(err), "%s: %w", record.RecordKey, err)
			}
			c.mu.Lock()
			defer c.mu.Unlock()
			if changed {
				c.result.Changed++
			} else {
				c.result.Unchanged++
			}
			return nil
		})
	}
	return changing.Wait()
}
