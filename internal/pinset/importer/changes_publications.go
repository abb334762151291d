package importer

import (
	"context"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

func publicationKey(namespace string) state.RecordKey {
	return state.RecordKey{Kind: publicationKind, Namespace: namespace, Name: managed.PublicationName}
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
	others, err := i.claimsIn(ctx, examined)
	if err != nil || len(others) == 0 {
		return err
	}
	err = i.readPins(func(e backup.Entry) { delete(others, keyOf(e)) })
	for _, namespace := range others {
		i.hasOtherPins[namespace] = true
	}
	return err
}

// claimsIn returns the namespace of each claim that some namespaces have, except their indexes.
func (i *Importer) claimsIn(ctx context.Context, namespaces map[string]bool) (map[entryKey]string, error) {
	if len(namespaces) == 0 {
		return nil, nil
	}
	claims := map[entryKey]string{}
	_, err := i.pinset.Dump(ctx, "", func(uint64) error { return nil }, func(record backup.Record) error {
		if record.IsPin() && !record.Pin.IsShard() && len(record.Claims) == 0 {
			record.Claims = []api.Claim{state.PlainClaim(record.Pin)}
		}
		for _, claim := range record.Claims {
			if namespaces[claim.Namespace] && claim.ID.Key != managed.PublishedIndexKey {
				claims[claimKey(claim.Namespace, claim.ID)] = claim.Namespace
			}
		}
		return nil
	})
	return claims, err
}

// chooseWithdrawnPins decides about the pins of an export that would come back to a published pinset, or after a
// takedown. A restore refuses the latter itself.
func (i *Importer) chooseWithdrawnPins(ctx context.Context) error {
	published, denied := map[string]bool{}, map[string]bool{}
	for key, value := range i.present.values {
		if _, covered := i.scope.sourceOf(key.Namespace); covered && key.Kind == publicationKind {
			published[key.Namespace] = true
		}
		if c := ruleOf(value).Cid; key.Kind == denyKind && c.Defined() && !i.Snapshot {
			denied[string(c.Hash())] = true
		}
	}
	if !i.export || len(published)+len(denied) == 0 {
		return nil
	}
	claims, err := i.claimsIn(ctx, published)
	if err != nil {
		return err
	}
	return i.decidePins(i.omittedPins, func(e backup.Entry, target string) Change {
		switch _, isPart := partOf(e); {
		case denied[string(e.Pin.Cid.Hash())]:
			return Change{Outcome: Kept, Detail: "is denied"}
		case isPart || !published[target] || claims[claimKey(target, claimOf(e).ID)] != "":
			return Change{}
		case i.keepsRecord(publicationKey(target)) || i.Rules.Part:
			return Change{Outcome: Reverted, Detail: "was removed from the published pinset"}
		}
		return Change{Outcome: Kept, Detail: "was removed while the pinset was private, and would now be published", publishes: true}
	})
}
