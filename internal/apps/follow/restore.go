package follow

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// aheadOf reports whether r has seen a higher sequence than keys have for one of them.
func (r *record) aheadOf(keys []signedRecord) bool {
	return slices.ContainsFunc(keys, func(key signedRecord) bool {
		return slices.ContainsFunc(r.Keys, func(own signedRecord) bool { return own.Name == key.Name && own.Sequence > key.Sequence })
	})
}

// restore returns the follow that an import leaves: the saved one, with the highest sequences of both and
// the later target. What has been found out about the served versions stays, so no site goes back.
func restore(current, saved record) record {
	others := current.Keys
	if current.Target == saved.Target && current.Complete.Cid.Defined() {
		saved.Complete, saved.Shared = current.Complete, current.Shared
	}
	if current.aheadOf(saved.Keys) || !saved.aheadOf(current.Keys) && current.Resolved.After(saved.Resolved) {
		others = saved.Keys
		saved.Path, saved.Target, saved.Seen, saved.Keys, saved.SyncedAt = current.Path, current.Target, current.Seen, current.Keys, time.Time{}
		saved.Alias, saved.Resolved, saved.Complete, saved.Shared = current.Alias, current.Resolved, current.Complete, current.Shared
	}
	for _, other := range others {
		unused := signedRecord{NameRecord: other.NameRecord, Unused: true}
		switch i := slices.IndexFunc(saved.Keys, func(key signedRecord) bool { return key.Name == other.Name }); {
		case i < 0: // the next check drops those beyond maxNames
			saved.Keys = append(saved.Keys, unused)
		case other.Sequence > saved.Keys[i].Sequence:
			saved.Keys[i] = unused
		}
	}
	return saved
}

// restoreVersion puts a version behind those that the follow has. Its number may be from an earlier follow of the
// name, or from another cluster, and would then displace a newer version.
func restoreVersion(_ record, saved *api.Claim, _ time.Time) {
	var v version
	if json.Unmarshal([]byte(saved.Options.Metadata[metaVersion]), &v) != nil {
		return
	}
	v.Number = 0
	encoded, _ := json.Marshal(v) // it has just been decoded
	saved.Options.Metadata = maps.Clone(saved.Options.Metadata)
	saved.Options.Metadata[metaVersion] = string(encoded)
}
