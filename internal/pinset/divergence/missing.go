package divergence

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
)

func missingName(saved string) string { return missingPrefix + strings.TrimPrefix(saved, savedPrefix) }

// errNoneMissing aborts the export in saveMissing when the current pinset lacks nothing, so that no
// empty file is written.
var errNoneMissing = errors.New("no pin is missing")

// saveMissing writes the pins, claims, namespaces, tokens and records of a saved pinset that the current
// pinset does not have.
func (r *Rescue) saveMissing(ctx context.Context, saved string) error {
	file, err := r.fs.Open(r.path(saved))
	if err != nil {
		return err
	}
	defer file.Close()
	missing, layouts := 0, map[string]layoutState{}
	err = r.export(missingName(saved), func(each func(backup.Record) error) error {
		keepIfMissing := func(record backup.Record) error {
			has, err := r.has(record)
			if saved := record.Pin.Sharding; has && err == nil && saved != nil {
				var now layoutState
				now, err = r.layoutState(saved.Layout, layouts)
				has = !now.lacksShards
			}
			if has || err != nil {
				return errors.Join(err, ctx.Err())
			}
			missing++
			return each(record)
		}
		keepShard := func(shard backup.Entry) error { // an import takes it only together with its pin
			if now, err := r.layoutState(shard.Pin.ShardOf, layouts); now.pinned && !now.lacksShards || err != nil {
				return err
			}
			return each(shard.Record())
		}
		summary, err := backup.Read(file, backup.Rules{Shard: keepShard}, func(entry backup.Entry) error { return keepIfMissing(entry.Record()) })
		if err == nil {
			err = summary.Tenants.Each(keepIfMissing)
		}
		if err == nil && missing == 0 {
			return errNoneMissing
		}
		return err
	})
	if errors.Is(err, errNoneMissing) {
		return nil
	}
	if err == nil {
		r.logger.Error("the diverged pinset had pins, namespaces, tokens or records that the cluster lacks; restore them with 'cluster-service state import'",
			"entries", missing, "file", r.path(missingName(saved)))
	}
	return err
}

// has reports whether the current pinset contains a pin, namespace or token from the saved pinset.
// The record must have at most one claim.
func (r *Rescue) has(record backup.Record) (bool, error) {
	if record.Namespace != nil {
		// A name may have been reused. The saved record then makes the import refuse the file.
		current, exists := r.pinset.Namespace(record.Namespace.Name)
		return exists && current.Created.Unix() == record.Namespace.Created.Unix(), nil
	}
	if record.Token != nil {
		_, exists, err := r.pinset.APIToken(record.Token.ID)
		return exists, err
	}
	if record.Stored != nil {
		current, err := r.pinset.Record(record.Stored.RecordKey)
		return current.Revision != 0, err
	}
	key := ""
	if len(record.Claims) > 0 {
		key = record.Claims[0].ID.Key
		if saved, ok := records.FromClaim(record.Claims[0]); ok { // it may have moved to the table
			if moved, err := r.has(backup.Record{Stored: &saved}); moved || err != nil {
				return moved, err
			}
		}
	}
	claims, err := r.pinset.ClaimsOf(cmp.Or(record.Pin.Namespace, api.DefaultNamespace), record.Pin.Cid.Cid)
	return slices.ContainsFunc(claims, func(claim api.Claim) bool { return claim.ID.Key == key }), err
}

// layoutState is what the current pinset has of a layout.
type layoutState struct{ pinned, lacksShards bool }

func (r *Rescue) layoutState(layout string, cache map[string]layoutState) (layoutState, error) {
	if known, ok := cache[layout]; ok {
		return known, nil
	}
	found := uint64(0)
	for _, err := range r.pinset.Shards(layout) {
		if found++; err != nil {
			return layoutState{}, err
		}
	}
	pin, pinned, err := r.pinset.PinOfLayout(layout)
	cache[layout] = layoutState{pinned, pinned && pin.Sharding.Layout == layout && found < pin.Sharding.Shards}
	return cache[layout], err
}
