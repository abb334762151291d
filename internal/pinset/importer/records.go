package importer

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// denyKind is denyrules.Kind.Name. That package has too many dependencies for a client.
const denyKind = "deny"

// noteRecord checks and indexes a record that the file has, as a line of its own or as a claim.
func (i *Importer) noteRecord(saved state.Record) error {
	i.hasRecord[saved.RecordKey] = true
	if saved.Namespace != records.ClusterWide {
		i.scope.pinsIn[saved.Namespace] += 0 // a namespace without pins also counts as imported
	}
	return i.Kinds.Check(saved)
}

// selectRecords chooses the records to import. None is copied to another namespace, because a value may
// depend on its own.
func (i *Importer) selectRecords(all []state.Record) {
	for k := range all {
		if rule := (api.DenyRule{}); i.VisitDenied != nil && all[k].Kind == denyKind && json.Unmarshal([]byte(all[k].Value), &rule) == nil {
			i.VisitDenied(rule.Cid)
		}
		if i.scope.selects(all[k].Namespace) && !i.scope.moves() {
			i.records = append(i.records, backup.Record{Stored: &all[k]})
		}
	}
	if skipped := len(all) - len(i.records); skipped > 0 {
		fmt.Fprintf(i.Log, "skipped %d records, such as follows, that do not belong to namespace %s\n", skipped, i.scope.into)
	}
}

// planRecords checks that a cluster with a command version can store the records. A peer of an earlier
// release reports version 0.
func (i *Importer) planRecords(version uint32) error {
	for _, record := range i.records {
		if record.Stored.Kind == denyKind && version < api.AdministrationSince { // older peers would ignore it
			return api.Errorf(api.CodeUnsupported, "deny rules need command version %d; upgrade all peers and turn off cluster.hold_version", api.AdministrationSince)
		}
		if key := record.Stored.RecordKey; version == 0 || version < state.RecordsSince && !records.HasClaimForm(key) {
			return api.Errorf(api.CodeUnsupported, "%s needs command version %d; upgrade all peers and turn off cluster.hold_version", key, state.RecordsSince)
		}
	}
	return nil
}

// compareRecord adds a record of the cluster to those that --replace removes, if the import covers its
// namespace and the file lacks it.
func (i *Importer) compareRecord(key state.RecordKey) {
	if _, covered := i.scope.sourceOf(key.Namespace); covered && i.Replace && !i.keepsRecord(key) {
		i.otherRecords = append(i.otherRecords, backup.Record{Stored: &state.Record{RecordKey: key}})
	}
}

func (i *Importer) keepsRecord(key state.RecordKey) bool { return i.hasRecord[key] && !i.scope.moves() }

// storeDenyRules stores the deny rules if they come first. storeRecords then finds them present.
func (i *Importer) storeDenyRules(ctx context.Context) error {
	if !i.DenyFirst {
		return nil
	}
	rules := slices.DeleteFunc(slices.Clone(i.records), func(r backup.Record) bool { return r.Stored.Kind != denyKind })
	if _, err := sendInOrder(ctx, i.pinset.Import, rules); err != nil {
		return i.errIncomplete(err)
	}
	return nil
}

// storeRecords runs after the pins are stored, so that a follow finds its versions, and before --replace
// removes pins, which a follow that it removes would pin again.
func (i *Importer) storeRecords(ctx context.Context) error {
	stored, err := sendInOrder(ctx, i.pinset.Import, i.records)
	if err != nil {
		return i.errIncomplete(err)
	}
	if len(i.records) > 0 && !i.Snapshot {
		fmt.Fprintf(i.Log, "imported %d records: %d stored, %d already present\n", len(i.records), stored.Changed, stored.Unchanged)
	}
	removed, err := sendInOrder(ctx, i.pinset.Remove, i.otherRecords)
	if err != nil {
		return i.errIncomplete(err)
	}
	if len(i.otherRecords) > 0 {
		fmt.Fprintf(i.Log, "removed %d records that are not in the file\n", removed.Changed)
	}
	return nil
}
