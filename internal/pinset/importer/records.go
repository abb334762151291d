package importer

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// noteRecord checks and indexes a record that the file has, as a line of its own or as a claim.
func (i *Importer) noteRecord(saved state.Record) error {
	i.hasRecord[saved.RecordKey] = true
	if saved.Namespace != records.ClusterWide {
		i.scope.pinsIn[saved.Namespace] += 0 // a namespace without pins also counts as imported
	}
	return i.Kinds.Check(saved)
}

// selectRecords chooses the records to import. None is copied to another namespace, because a value may
// depend on its own. Deny rules are always chosen, because any pin may contain a denied block.
func (i *Importer) selectRecords(all []state.Record) {
	for k := range all {
		if i.scope.selects(all[k].Namespace) && !i.scope.moves() || all[k].Kind == denyKind {
			i.records = append(i.records, backup.Record{Stored: &all[k]})
		}
	}
	if skipped := len(all) - len(i.records); skipped > 0 {
		fmt.Fprintf(i.Log, "skipped %d records, such as follows, that do not belong to namespace %s\n", skipped, i.scope.into)
	}
}

// standsForPins reports whether a record, such as a follow, lets --replace accept a file without pins. A deny
// rule pins nothing, but release 0.4 accepts it too.
func (i *Importer) standsForPins(r backup.Record) bool {
	return i.scope.selects(r.Stored.Namespace) && slices.Contains([]string{followKind, publicationKind, nameKind, denyKind}, r.Stored.Kind)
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
	if key.Kind == managed.TrafficKind || key.Kind == offlineKind { // an import never lowers a bill or ends a takedown
		return
	}
	if _, covered := i.scope.sourceOf(key.Namespace); covered && i.Replace && !i.keepsRecord(key) {
		i.otherRecords = append(i.otherRecords, backup.Record{Stored: &state.Record{RecordKey: key}})
	}
}

func (i *Importer) keepsRecord(key state.RecordKey) bool { return i.hasRecord[key] && !i.scope.moves() }

// Denied returns the CIDs of the deny rules in the plan.
func (i *Importer) Denied() (cids []api.Cid) {
	for _, record := range i.records {
		if c := ruleOf(record.Stored.Value).Cid; record.Stored.Kind == denyKind && c.Defined() {
			cids = append(cids, c)
		}
	}
	return cids
}

// recordsToSend omits, for a restore, the records that existed. One may be withdrawn while the content is sent.
// A month of traffic is merged instead, because a single download creates it.
func (i *Importer) recordsToSend() []backup.Record {
	return slices.DeleteFunc(slices.Clone(i.records), func(r backup.Record) bool {
		merges := r.Stored.Kind == managed.TrafficKind && r.Stored.Value != i.present.values[r.Stored.RecordKey]
		return i.Snapshot && i.Exists(r.Stored.RecordKey) && !merges
	})
}

// storeTakedowns stores the deny rules and offline sites if they come first. storeRecords then finds them present.
func (i *Importer) storeTakedowns(ctx context.Context) error {
	if !i.DenyFirst {
		return nil
	}
	first := slices.DeleteFunc(i.recordsToSend(), func(r backup.Record) bool {
		return r.Stored.Kind != denyKind && r.Stored.Kind != offlineKind
	})
	if _, err := sendInOrder(ctx, i.pinset.Import, first); err != nil {
		return i.errIncomplete(err)
	}
	return nil
}

// storeRecords runs after the pins are stored, so that a follow finds its versions, and before --replace
// removes pins, which a follow that it removes would pin again.
func (i *Importer) storeRecords(ctx context.Context) error {
	stored, err := sendInOrder(ctx, i.pinset.Import, i.recordsToSend())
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
