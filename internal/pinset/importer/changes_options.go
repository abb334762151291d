package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/promise"
	"github.com/holdfast-ipfs/holdfast/state"
)

// maxListedPins is how many changed pins a restore names for each outcome. It counts the others.
const maxListedPins = 100

var errStopReading = errors.New("the remaining pins are not needed")

// listChangedPins adds the pins whose options differ from a snapshot's to the plan. There is nothing to choose: the
// leader keeps an existing pin unless it lacks depth (api.Import.KeepExisting).
func (i *Importer) listChangedPins(ctx context.Context) error {
	details := map[Outcome]string{Kept: "changed options", Reverted: "changed options, of which the saved depth returns"}
	counts := map[Outcome]int{}
	err := i.joinPins(ctx, func(now, saved api.Claim) {
		changed, outcome := i.changedOptions(now, saved), Kept
		if len(changed) == 0 {
			return
		}
		if expired := (api.Pin{PinOptions: saved.Options}).Expired(i.Rules.Now) && i.Rules.MinExpiry.IsZero(); !expired && !now.Options.Mode.Covers(saved.Options.Mode) {
			outcome = Reverted
		}
		if counts[outcome]++; counts[outcome] <= maxListedPins {
			i.changes = append(i.changes, Change{Kind: pinKind, Namespace: now.Namespace, Name: now.ID.String(), Outcome: outcome,
				Detail: fmt.Sprintf("has %s (%s)", details[outcome], strings.Join(changed, ", "))})
		}
	})
	for _, outcome := range []Outcome{Kept, Reverted} {
		if more := counts[outcome] - maxListedPins; more > 0 {
			i.changes = append(i.changes, Change{Kind: pinKind, Outcome: outcome, Detail: fmt.Sprintf("%d more with %s", more, details[outcome])})
		}
	}
	if err != nil && ctx.Err() == nil { // no decision depends on this list
		fmt.Fprintf(i.Log, "warning: the list of pins with changed options may be incomplete: %v\n", err)
		return nil
	}
	return err
}

// changedOptions names the options that differ both from the saved ones and from those that the rules make of them.
func (i *Importer) changedOptions(now, saved api.Claim) (keys []string) {
	restored := api.Pin{Cid: saved.ID.Cid, PinOptions: saved.Options}
	if i.Rules.Change != nil {
		i.Rules.Change(&restored)
	}
	if at := now.Options.ExpireAt; now.LastRequested().Equal(saved.Created) && !restored.ExpireAt.IsZero() && at.After(restored.ExpireAt) && !at.After(i.Rules.MinExpiry) {
		restored.ExpireAt = at
	}
	for _, option := range api.Options {
		if option.Update != api.OfRequest && !option.Equal(&now.Options, &saved.Options) && !option.Equal(&now.Options, &restored.PinOptions) {
			keys = append(keys, option.Key)
		}
	}
	if now.Form != saved.Form {
		keys = append(keys, "form")
	}
	return keys
}

// joinPins calls each with the claims that both the cluster and userPins have, with their forms set. A dump and an
// unchanged export are sorted by CID, so this merge join holds only the claims on one.
func (i *Importer) joinPins(ctx context.Context, each func(now, saved api.Claim)) error {
	next, stop := iter.Pull2(i.userPins)
	defer stop()
	var e backup.Entry // the first that has not been compared
	_, err := i.pinset.Dump(ctx, "", func(uint64) error { return nil }, func(record backup.Record) error {
		c := record.Pin.Cid.KeyString()
		if !record.IsPin() || record.Pin.IsShard() || c < e.Pin.Cid.KeyString() {
			return nil
		}
		present := claimsByKey(record)
		for e.Pin.Cid.KeyString() <= c {
			saved := claimOf(e)
			if now, exists := present[claimKey(cmp.Or(i.Into, namespaceOf(e)), saved.ID)]; exists {
				now.Form, saved.Form = cmp.Or(now.Form, promise.FormOf(record.Pin.Sharding)), cmp.Or(saved.Form, promise.FormOf(e.Pin.Sharding))
				each(*now, saved)
			} else {
				i.noteTrashedForms(record, e)
			}
			following, err, more := next()
			if e = following; err != nil || !more {
				return cmp.Or(err, errStopReading)
			}
		}
		return nil
	})
	if errors.Is(err, errStopReading) {
		return nil
	}
	return err
}

func claimsByKey(pin backup.Record) map[entryKey]*api.Claim {
	if len(pin.Claims) == 0 {
		pin.Claims = []api.Claim{state.PlainClaim(pin.Pin)}
	}
	claims := map[entryKey]*api.Claim{}
	for _, claim := range pin.Claims {
		claims[claimKey(claim.Namespace, claim.ID)] = &claim
	}
	return claims
}

// userPins yields the selected entries whose options users set. It applies no rules, so that it includes a pin whose
// saved expiry has passed.
func (i *Importer) userPins(yield func(backup.Entry, error) bool) {
	_, err := i.readWith(backup.Rules{}, func(e backup.Entry) error {
		id := claimOf(e).ID
		if (id.Key == "" || id.IsRequest()) && !e.Pin.IsFiles() && !inTrash(e) && i.scope.selects(namespaceOf(e)) && !yield(e, nil) {
			return errStopReading
		}
		return nil
	})
	if err != nil && !errors.Is(err, errStopReading) {
		yield(backup.Entry{}, err)
	}
}
