package importer

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// compare reads the cluster's pinset. It marks which of the file's bare CIDs are already pinned
// and, with --replace, collects the pins and claims of the imported namespaces that the file lacks.
func (i *Importer) compare(ctx context.Context) error {
	only := i.scope.into
	if only == api.DefaultNamespace {
		only = "" // dump all namespaces: that is as fast, and peers of earlier releases support it
	} else if slices.Contains(i.created, only) {
		return nil
	}
	offline := i.spareOffline()
	_, err := i.pinset.Dump(ctx, only, func(uint64) error { return nil }, func(record backup.Record) error {
		if record.Pin.IsShard() { // the leader removes it after its pin
			return nil
		}
		if record.Stored != nil {
			i.compareRecord(record.Stored.RecordKey)
		}
		if record.IsPin() && len(record.Claims) == 0 {
			i.notePresent(state.PlainClaim(record.Pin))
			i.noteForm(state.PlainClaim(record.Pin), record.Pin)
		}
		pin := api.Pin{Cid: record.Pin.Cid, Revision: record.Pin.Revision, Timestamp: record.Pin.Timestamp, Renewed: record.Pin.Renewed}
		if record.IsPin() && len(record.Claims) == 0 && i.compareClaim(api.DefaultNamespace, api.ClaimID{Cid: pin.Cid}, record.Pin.PinOptions) {
			i.remove(backup.Record{Pin: pin}, record.Pin.Protect)
		}
		for _, claim := range record.Claims {
			if stored, ok := records.FromClaim(claim); ok && i.keepsRecord(stored.RecordKey) {
				continue
			}
			if i.noteForm(claim, record.Pin); claim.Trashed != nil { // a second run must not purge what the first has removed
				continue
			}
			i.notePresent(claim)
			if i.compareClaim(claim.Namespace, claim.ID, claim.Options) && !offline[claim.Namespace] && !claim.ID.IsName() { // names stay, and release their own pins
				bare := api.Claim{Namespace: claim.Namespace, ID: claim.ID, Created: claim.Created, Renewed: claim.Renewed}
				i.remove(backup.Record{Pin: pin, Claims: []api.Claim{bare}}, claim.Options.Protect)
			}
		}
		return nil
	})
	return err
}

// compareClaim records that the cluster has a pin in a namespace, and reports whether --replace
// removes it. A plain pin in the file keeps all of that namespace's claims (pin requests) on its CID.
// A pin that has expired by this machine's clock, which may be ahead, is left to the leader.
func (i *Importer) compareClaim(namespace string, id api.ClaimID, options api.PinOptions) (remove bool) {
	source, covered := i.scope.sourceOf(namespace)
	if !covered {
		return false
	}
	key := pinKey(source, id.Cid)
	if _, listed := i.listed[key]; listed {
		i.listed[key] = true
	}
	return i.Replace && i.lineOf[key] == 0 && i.lineOf[claimKey(source, id)] == 0 && !api.Pin{PinOptions: options}.Expired(i.Rules.Now)
}

// remove adds a pin or a claim to those that --replace removes after the import.
func (i *Importer) remove(record backup.Record, protected bool) {
	i.others = append(i.others, record)
	if protected {
		i.protected++
	}
}

// RemovalQuestion returns the prompt for --replace, or "" if Apply removes nothing.
func (i *Importer) RemovalQuestion() string {
	if len(i.others)+len(i.otherRecords) == 0 {
		return ""
	}
	namespaces := map[string]bool{}
	for _, record := range i.others {
		if len(record.Claims) == 0 {
			namespaces[api.DefaultNamespace] = true
		} else {
			namespaces[record.Claims[0].Namespace] = true
		}
	}
	also := ""
	for _, record := range i.otherRecords {
		namespaces[record.Stored.Namespace], also = true, fmt.Sprintf(", and %d records such as follows", len(i.otherRecords))
	}
	where := ""
	if len(namespaces) > 1 || !namespaces[api.DefaultNamespace] {
		where = " (namespaces: " + listNames(slices.Sorted(maps.Keys(namespaces))) + ")"
	}
	return fmt.Sprintf("%d pins that are not in the file will be removed%s, %d of them protected%s. Continue? [y/N] ",
		len(i.others), where, i.protected, also)
}

func (i *Importer) removeOthers(ctx context.Context) error {
	if len(i.others) == 0 {
		return nil
	}
	removed, err := sendInOrder(ctx, i.pinset.Remove, i.others)
	if err != nil {
		return fmt.Errorf("removed %d of %d pins that are not in the file; run the import again to continue: %w", removed.Changed, len(i.others), err)
	}
	fmt.Fprintf(i.Log, "removed %d pins that are not in the file\n", removed.Changed)
	return nil
}
