package importer

import (
	"context"
	"fmt"

	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/state"
)

// plan is what Plan has decided beside the namespaces and tokens. Apply decides nothing.
type plan struct {
	present   present
	changes   []Change
	keptKinds []string // of the changes that stay only because the user made no choice
	skipped   uint64   // selected pins that stay out, because they or their namespace were withdrawn
	additions []string // for the user, one for each kind of record

	omitted      map[state.RecordKey]bool // saved records and secrets that are left out
	presentTerms map[entryKey]terms       // of the claims that the input has too
	keptPins     map[entryKey]string      // those of them that keep their options
	presentForms map[entryKey]presentForm // by pinKey; see noteForm
	omittedPins  map[entryKey]string      // those that stay withdrawn; see decidePins
	revived      map[state.RecordKey]bool // follows that were removed and come back, and the entriesKey of each
	hasOtherPins map[string]bool          // see findOtherPins
	preserved    []backup.Record          // see preserveVersions
}

// Plan compares the input with the pinset to import into, prints the result, and changes nothing. It fails if
// a token needs a choice (INV-RESTORE).
func (i *Importer) Plan(ctx context.Context, pinset Pinset) error {
	i.pinset = pinset
	i.plan = plan{omitted: map[state.RecordKey]bool{}, presentTerms: map[entryKey]terms{}, keptPins: map[entryKey]string{},
		omittedPins: map[entryKey]string{}, revived: map[state.RecordKey]bool{}, hasOtherPins: map[string]bool{},
		presentForms: map[entryKey]presentForm{}}
	current, err := i.planTenants(ctx)
	if err == nil && (!i.Snapshot || len(i.revived) > 0) {
		err = i.compare(ctx)
	}
	if err == nil {
		err = i.chooseWithdrawnPins(ctx)
	}
	if err == nil {
		err = i.choosePins()
	}
	if err == nil && i.Snapshot && !i.NonePinned {
		err = i.listChangedPins(ctx)
	}
	if err == nil {
		err = i.listKeptForms()
	}
	if err == nil {
		i.showChanges()
		err = i.planTokens(current)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	for key, claims := range i.partsOf {
		if i.omitted[key] && i.scope.selects(key.Namespace) {
			i.scope.pinsIn[key.Namespace] -= claims
		}
	}
	for _, namespace := range i.omittedPins {
		i.scope.pinsIn[namespace]--
		i.skipped++
	}
	for _, addition := range i.additions {
		fmt.Fprintln(i.Log, "to add:", addition)
	}
	if len(i.preserved) > 0 {
		fmt.Fprintf(i.Log, "to add: a separate pin for each of %d CIDs that removed follows have left, so that these cannot unpin them\n", len(i.preserved))
	}
	return nil
}

// Planned counts what Apply sends. It omits namespaces and tokens that need no change.
func (i *Importer) Planned() (pins uint64, namespaces, tokens, records int) {
	return i.scope.total(), len(i.tenants.Namespaces), len(i.tenants.Tokens), len(i.records)
}

// Skipped counts the selected pins that Planned omits, because they or their namespace stay withdrawn.
func (i *Importer) Skipped() uint64 { return i.skipped }

// Removals counts what Apply removes with Replace.
func (i *Importer) Removals() (pins, records int) { return len(i.others), len(i.otherRecords) }
