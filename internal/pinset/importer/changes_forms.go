package importer

import (
	"cmp"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// presentForm is the form that a namespace has asked for on a CID. An import does not change it, because the present
// form may have the only copy.
type presentForm struct {
	form    api.Form
	trashed bool // only entries of the trash ask for it
}

// noteForm examines a claim of the cluster on a pin. It keeps only forms that may differ from the input's.
func (i *Importer) noteForm(claim api.Claim, pin api.Pin) {
	source, covered := i.scope.sourceOf(trash.Owner(claim.Namespace))
	form := cmp.Or(claim.Form, promise.FormOf(pin.Sharding))
	if !covered || claim.Options.Mode.MaxDepth() >= 0 || form == api.FormWhole && !i.hasSharding {
		return
	}
	key := pinKey(source, pin.Cid)
	if other, known := i.presentForms[key]; !known || other.trashed {
		i.presentForms[key] = presentForm{form, claim.Trashed != nil}
	}
}

// noteTrashedForms examines the trash for a pin of a snapshot that the cluster lacks.
func (i *Importer) noteTrashedForms(present backup.Record, saved backup.Entry) {
	for _, claim := range present.Claims {
		if saved.Pin.Cid == present.Pin.Cid && claim.Namespace == trash.Of(cmp.Or(i.Into, namespaceOf(saved))) {
			i.noteForm(claim, present.Pin)
		}
	}
}

// listKeptForms adds the pins that do not get the form of the input to the plan. listChangedPins has those of a
// snapshot that are not in the trash.
func (i *Importer) listKeptForms() error {
	if len(i.presentForms) == 0 {
		return nil
	}
	defer func() { i.presentForms = nil }()
	return i.groupPins(func(e backup.Entry, _ string) Change {
		now, exists := i.presentForms[pinKey(namespaceOf(e), e.Pin.Cid)]
		saved, origin := formOf(e), ""
		if now.trashed {
			origin = " of its entry in the trash"
		}
		if !exists || now.form == saved || e.Pin.Mode.MaxDepth() >= 0 || !now.trashed && (i.Snapshot || e.Listed) {
			return Change{}
		}
		return Change{Outcome: Kept, Detail: fmt.Sprintf("keeps the form %s%s, instead of %s; 'cluster-ctl pin convert' changes that", now.form, origin, saved)}
	}, func(c Change, _ []entryKey) { i.changes = append(i.changes, c) })
}

// formOf returns the form that an entry gets if its pin is new.
func formOf(e backup.Entry) api.Form {
	if e.Pin.Sharding == nil && e.Pin.InShards() {
		return promise.Sharded(e.Pin.Erasure)
	}
	return cmp.Or(claimOf(e).Form, promise.FormOf(e.Pin.Sharding))
}
