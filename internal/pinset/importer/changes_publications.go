package importer

import (
	"context"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/state"
)

// indexKey is the key of the claims on a publication's indexes.
const indexKey = "published"

func publicationKey(namespace string) state.RecordKey {
	return state.RecordKey{Kind: publicationKind, Namespace: namespace, Name: "pinset"}
}

// findOtherPins notes the namespaces that would get a publication which they never had, and have pins that the
// input lacks.
func (i *Importer) findOtherPins(ctx context.Context) error {
	examined := map[string]bool{}
	for name := range i.present.namespaces {
		if key := publicationKey(name); i.Only == nil && i.scope.selects(name) && i.keepsRecord(key) && !i.Exists(key) && i.present.withdrawal(key) == "" {
			examined[name] = true
		}
	}
	if len(examined) == 0 {
		return nil
	}
	others := map[entryKey]string{}
	_, err := i.pinset.Dump(ctx, "", func(uint64) error { return nil }, func(record backup.Record) error {
		if record.IsPin() && !record.Pin.IsShard() && len(record.Claims) == 0 {
			record.Claims = []api.Claim{state.PlainClaim(record.Pin)}
		}
		for _, claim := range record.Claims {
			if examined[claim.Namespace] && claim.ID.Key != indexKey {
				others[claimKey(claim.Namespace, claim.ID)] = claim.Namespace
			}
		}
		return nil
	})
	if err != nil || len(others) == 0 {
		return err
	}
	err = i.readPins(func(e backup.Entry) { delete(others, claimKey(namespaceOf(e), claimOf(e).ID)) })
	for _, namespace := range others {
		i.hasOtherPins[namespace] = true
	}
	return err
}

// notePublished lists the namespaces that were private when their pins were saved, and are published now. Only
// Replace ends a publication, so either choice accepts that.
func (i *Importer) notePublished() {
	change := Change{Kind: publicationKind, Outcome: Undecided,
		Detail: "is new, and will make public the pins that come back, unless you first run 'cluster-ctl pinset unpublish'"}
	if i.KeepChanges || slices.Contains(i.Revert, publicationKind) {
		change.Outcome = Kept
	}
	for _, change.Namespace = range i.scope.targets() {
		if key := publicationKey(change.Namespace); i.export && !i.Rules.Part && !i.Replace && i.Exists(key) && !i.keepsRecord(key) {
			i.changes = append(i.changes, change)
		}
	}
}
