package importer

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/state"
)

// syncKind is the kind of the records with the options of a sync.
const syncKind = "sync"

// followOf, nameOf, syncOf and ruleOf decode the value of a record. The kind's own check reports an invalid one.
func followOf(value string) (follow managed.Follow) {
	_ = json.Unmarshal([]byte(value), &follow)
	return follow
}

func nameOf(value string) (name managed.Name) {
	_ = json.Unmarshal([]byte(value), &name)
	return name
}

func syncOf(value string) (options api.SyncOptions) {
	_ = json.Unmarshal([]byte(value), &options)
	return options
}

func ruleOf(value string) (rule api.DenyRule) {
	_ = json.Unmarshal([]byte(value), &rule)
	return rule
}

// OnStandby reports whether a saved name is on standby after a restore that does not take it over.
func (i *Importer) OnStandby(saved state.Record) bool {
	if value, known := i.present.values[saved.RecordKey]; known {
		return nameOf(value).Standby && !i.omitted[saved.RecordKey]
	}
	return i.present.namesOnStandby && !i.omitted[saved.RecordKey] && !nameOf(saved.Value).Removed
}

// Omits reports whether the plan leaves out one of Options.Secrets that the cluster lacks.
func (i *Importer) Omits(key state.RecordKey) bool { return i.omitted[key] }

// Exists reports whether the cluster had a record or a webhook when the plan was made.
func (i *Importer) Exists(key state.RecordKey) bool {
	value, known := i.present.values[key]
	return known && !nameOf(value).Removed
}

// chooseRecords decides which of the saved records, names and webhooks are stored.
func (i *Importer) chooseRecords() {
	all := slices.Concat(i.claimRecords, i.Secrets)
	for _, record := range i.records {
		all = append(all, *record.Stored)
	}
	added := map[string][]string{}
	for _, saved := range all {
		name := nameOf(saved.Value)
		change := Change{Kind: saved.Kind, Namespace: saved.Namespace, Name: cmp.Or(name.Label, saved.Name)}
		if saved.Kind == denyKind {
			change.Name = cmp.Or(ruleOf(saved.Value).Name, ruleOf(saved.Value).Cid.String())
		} else if saved.Kind == syncKind { // the record is named after a hash
			change.Name = cmp.Or(syncOf(saved.Value).Pin.Name, saved.Name)
		}
		switch {
		case saved.Kind != denyKind && (!i.scope.selects(saved.Namespace) || i.scope.moves()),
			i.Drill && saved.Kind == publicationKind:
			i.omitted[saved.RecordKey] = true
		case followOf(saved.Value).Removing: // its worker would unpin whatever versions it finds
			change.Detail, change.Outcome = "was being removed, so only its pins come back", Kept
			i.changes = append(i.changes, change)
			i.omitted[saved.RecordKey] = true
		case saved.Kind == offlineKind: // see chooseOfflineSites
		case name.Removed: // the record only keeps the name's sequence
		case i.Exists(saved.RecordKey):
			i.omitted[saved.RecordKey] = i.keepsExisting(change, i.present.values[saved.RecordKey], saved.Value)
		case i.keepsMissing(change, saved):
			i.omitted[saved.RecordKey] = true
		default:
			added[saved.Kind] = append(added[saved.Kind], change.subject())
		}
	}
	i.records = slices.DeleteFunc(i.records, func(r backup.Record) bool { return i.omitted[r.Stored.RecordKey] })
	for _, kind := range slices.Sorted(maps.Keys(added)) {
		i.additions = append(i.additions, listNames(added[kind]))
	}
}

// keepsMissing reports whether a record that the cluster lacks stays missing.
func (i *Importer) keepsMissing(change Change, saved state.Record) bool {
	change.Detail, change.Outcome = i.present.withdrawal(saved.RecordKey), Kept
	change.publishes = saved.Kind == publicationKind
	switch {
	case !slices.Contains(ChangeKinds(), saved.Kind):
		return false
	case saved.Kind == publicationKind && change.Detail == "" && i.hasOtherPins[saved.Namespace]:
		change.Detail = "would make public the pins that the namespace has in this cluster"
	case change.Detail == "":
		return false
	case saved.Kind == publicationKind:
		change.Detail += "; it would make public all pins of the namespace, also the newer ones"
	case saved.Kind == denyKind && change.Detail == mayBeRemoved: // in doubt, content stays denied
		if change.Outcome = Reverted; !i.present.olderPeer {
			i.changes = append(i.changes, change)
			return false
		}
	}
	kept := i.decide(change)
	if !kept && saved.Kind == followKind && !i.Replace {
		id := followOf(saved.Value).ID
		i.revived[saved.RecordKey] = true
		i.revived[entriesKey(saved.Namespace, managed.FollowedEntryKey(id))] = true
		i.revived[entriesKey(saved.Namespace, managed.FollowedIndexKey(id))] = true
	}
	return kept
}

// keepsExisting reports whether a saved record must not be merged with the one of the cluster.
func (i *Importer) keepsExisting(change Change, value, savedValue string) bool {
	now, saved := followOf(value), followOf(savedValue)
	name, savedPath := nameOf(value), nameOf(savedValue).Path
	change.Outcome = Kept
	mayUnpin := saved.Keep < now.Keep || saved.Options != now.Options || (now.Pinset || saved.Pinset) && saved.ID != now.ID
	switch {
	case change.Kind == nameKind && name.Path != savedPath && !name.Standby && name.Manager == "":
		change.Detail = fmt.Sprintf("points to %.200q; 'cluster-ctl name publish' takes it back to %.200q", name.Path, savedPath)
	case change.Kind == settingsKind && value != savedValue:
		change.Detail = "differ from the saved ones; 'cluster-ctl config set' changes them"
	case change.Kind != followKind:
		return false
	case now.Removing:
		change.Detail = "is being removed"
	case !mayUnpin && saved.Keep == now.Keep && saved.Interval == now.Interval:
		return false
	case i.Snapshot:
		change.Detail = "has other settings; 'cluster-ctl follow add' changes them"
	case mayUnpin:
		change.Detail = "has other settings, and the saved ones could unpin content"
		return i.decide(change)
	default:
		change.Detail, change.Outcome = "has other settings", Reverted
		return i.decide(change)
	}
	i.changes = append(i.changes, change)
	return !i.Snapshot // a restore sends no record that exists
}
