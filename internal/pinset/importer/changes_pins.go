package importer

import (
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/reduction"
	"github.com/holdfast-ipfs/holdfast/state"
)

// terms are the parts of a claim that an export must not take back. They are small, because each pin has them.
type terms struct {
	created, expires    int64 // in Unix microseconds; 0 for never
	mode                api.PinMode
	min, max            int32
	labels              [8]byte // hash of the name and metadata
	replaced, isPrimary bool
}

func termsOf(claim api.Claim) terms {
	o := &claim.Options
	labels := hashKey(o.Name)
	if len(o.Metadata) > 0 {
		labels = hashKey(fmt.Sprint(o.Name, o.Metadata))
	}
	t := terms{created: claim.LastRequested().UnixMicro(), mode: o.Mode, min: int32(o.ReplicationFactorMin), max: int32(o.ReplicationFactorMax),
		labels: [8]byte(labels[:]), replaced: claim.ReplacedBy.Defined(), isPrimary: claim.ID.Key == ""}
	if !o.ExpireAt.IsZero() {
		t.expires = o.ExpireAt.UnixMicro()
	}
	return t
}

func (t terms) copies() *api.PinOptions {
	return &api.PinOptions{ReplicationFactorMin: int(t.min), ReplicationFactorMax: int(t.max)}
}

// describeLoss says what a claim would lose to its saved options, or returns "". If a primary claim still has its
// saved time, other labels or factors come from an edit of the file.
func (i *Importer) describeLoss(now, saved terms) string {
	switch {
	case saved.replaced && !now.replaced, !saved.mode.Covers(now.mode), saved.expires != 0 && (now.expires == 0 || saved.expires < now.expires):
		return "would lose time or depth to its saved options"
	case now.isPrimary && now.created == saved.created, now.created < saved.created:
	case i.Rules.Change == nil && reduction.FewerCopies(saved.copies(), now.copies()):
		return "would lose replicas to its saved options"
	case now.isPrimary && now.labels != saved.labels:
		return "has another name or other metadata"
	}
	return ""
}

// overwritesPins reports whether the input has old options for pins that may exist. A restore leaves these alone,
// and a list that is no export says what the user wants now.
func (i *Importer) overwritesPins() bool { return i.export && !i.Snapshot }

// notePresent examines a claim of the cluster.
func (i *Importer) notePresent(claim api.Claim) {
	source, covered := i.scope.sourceOf(claim.Namespace)
	if !covered {
		return
	}
	if key := claimKey(source, claim.ID); i.overwritesPins() && i.lineOf[key]+i.lineOf[pinKey(source, claim.ID.Cid)] != 0 {
		i.presentTerms[key] = termsOf(claim)
	}
	if claim.ID.Key != "" && i.isRevived(claim) {
		i.preserved = append(i.preserved, backup.Record{Pin: api.Pin{Cid: claim.ID.Cid}, Claims: []api.Claim{requestFor(claim)}})
	}
}

// choosePins reads the input once more if the cluster has some of its pins, and decides about those that have changed.
func (i *Importer) choosePins() error {
	if len(i.presentTerms) == 0 {
		return nil
	}
	defer func() { i.presentTerms = nil }()
	return i.decidePins(i.keptPins, func(e backup.Entry, _ string) Change {
		now, exists := i.presentTerms[keyOf(e)]
		saved := termsOf(claimOf(e))
		switch loss := i.describeLoss(now, saved); {
		case !exists:
		case loss != "":
			return Change{Outcome: Kept, Detail: loss}
		case now.created > saved.created && (now.expires != saved.expires || now.mode != saved.mode || now.min != saved.min || now.max != saved.max):
			return Change{Outcome: Reverted, Detail: "has an earlier expiry, less depth or fewer replicas"}
		}
		return Change{}
	})
}

// decidePins decides about the changes of groupPins. It adds the pins that the cluster keeps as they are to kept, with
// their namespace in the input.
func (i *Importer) decidePins(kept map[entryKey]string, classify func(e backup.Entry, target string) Change) error {
	return i.groupPins(classify, func(c Change, pins []entryKey) {
		if i.decide(c) {
			for _, key := range pins {
				kept[key], _ = i.scope.sourceOf(c.Namespace)
			}
		}
	})
}

// groupPins makes one change of the pins that have the same namespace and result of classify, unless that has no Outcome.
func (i *Importer) groupPins(classify func(e backup.Entry, target string) Change, each func(Change, []entryKey)) error {
	var changes []Change
	keys, first := map[Change][]entryKey{}, map[Change]api.Cid{}
	err := i.readPins(func(e backup.Entry) {
		if !i.scope.selects(namespaceOf(e)) || i.omits(e) {
			return
		}
		target := cmp.Or(i.Into, namespaceOf(e))
		c := classify(e, target)
		if c.Kind, c.Namespace = pinKind, target; c.Outcome == "" {
			return
		}
		if keys[c] = append(keys[c], keyOf(e)); len(keys[c]) == 1 {
			changes, first[c] = append(changes, c), e.Pin.Cid
		}
	})
	for _, c := range changes {
		pins := keys[c]
		if c.Name = first[c].String(); len(pins) > 1 {
			c.Detail += fmt.Sprintf(" (and %d more)", len(pins)-1)
		}
		each(c, pins)
	}
	return err
}

// readPins reads the input once more, without the entries of a trash.
func (i *Importer) readPins(each func(backup.Entry)) error {
	defer func(memory *backup.Memory) { i.Rules.Memory = memory }(i.Rules.Memory)
	i.Rules.Memory = nil // it would leave the entries undecoded
	_, err := i.read(nil, func(e backup.Entry) error {
		if !inTrash(e) {
			each(e)
		}
		return nil
	})
	return err
}

func claimOf(e backup.Entry) api.Claim {
	if e.Claim != nil {
		return *e.Claim
	}
	return state.PlainClaim(e.Pin)
}

func keyOf(e backup.Entry) entryKey { return claimKey(namespaceOf(e), claimOf(e).ID) }

func isAmong(e backup.Entry, pins map[entryKey]string) bool {
	return len(pins) > 0 && !inTrash(e) && pins[keyOf(e)] != ""
}

// partOf returns the record without which an entry is of no use: its own, or the publication whose index it is.
func partOf(e backup.Entry) (key state.RecordKey, found bool) {
	if e.Claim == nil {
		return key, false
	}
	if e.Claim.ID.Key == managed.PublishedIndexKey {
		return publicationKey(e.Claim.Namespace), true
	}
	saved, found := records.FromClaim(*e.Claim)
	return saved.RecordKey, found
}

// omits reports whether the plan leaves out a decoded entry.
func (i *Importer) omits(e backup.Entry) bool {
	key, found := partOf(e)
	return found && i.omitted[key] || isAmong(e, i.omittedPins)
}

// releaseTarget gives an expiry to the target of a name that was removed and stays so, because nothing else would.
func (i *Importer) releaseTarget(claim *api.Claim) {
	if claim == nil || !claim.ID.IsName() || !claim.Options.ExpireAt.IsZero() || i.scope.moves() {
		return
	}
	key, _ := records.OwnerOf(*claim, nameKind)
	if i.Exists(key) || i.present.removed[namespaceKey(key.Namespace)] { // its key may yet be imported
		return
	}
	isSaved := func(r state.Record) bool { return r.RecordKey == key }
	if i.omitted[key] || i.present.removed[key] && !slices.ContainsFunc(i.Secrets, isSaved) {
		claim.Options.ExpireAt = cmp.Or(i.Rules.Now, time.Now()).Add(api.DefaultNameLifetime).Truncate(time.Second)
	}
}

// isRevived reports whether a follow that comes back takes over a claim, as a version or as an entry or index of its pinset.
func (i *Importer) isRevived(claim api.Claim) bool {
	owner, _ := records.OwnerOf(claim, followKind)
	return i.revived[owner] || i.revived[entriesKey(claim.Namespace, claim.ID.Key)]
}

// entriesKey stands for the entries or the indexes of a followed pinset, whose claims share a key.
func entriesKey(namespace, key string) state.RecordKey {
	return state.RecordKey{Namespace: namespace, Name: key}
}

// requestFor returns a claim with the same options that belongs to the user alone. It has the key of a Pinning
// Service API request, so that it replaces no other pin of the CID.
func requestFor(claim api.Claim) api.Claim {
	key := hashKey(claim.ID.Key)
	claim.Options.Metadata = maps.Clone(claim.Options.Metadata)
	detach(&claim)
	claim.ID.Key, claim.Created = hex.EncodeToString(key[:8]), time.Time{}
	claim.ReplacedBy, claim.Fallback = api.ClaimID{}, false
	return claim
}

// preserveVersions pins separately what 'follow rm --keep-pins' has left, before the follow can unpin it as outdated.
func (i *Importer) preserveVersions(ctx context.Context) error {
	send := i.ImportPresent
	if send == nil {
		send = i.pinset.Import
	}
	if _, err := sendInOrder(ctx, send, i.preserved); err != nil {
		return i.errIncomplete(err)
	}
	return nil
}
