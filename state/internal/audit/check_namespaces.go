package audit

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// checkNamespaces compares the counters of each namespace with the recount (INV-USAGE). Afterwards,
// k.namespaces holds the stored namespaces.
func (k *checker) checkNamespaces() error {
	recount := k.namespaces
	k.namespaces = map[string]*statepb.Namespace{}
	err := k.scan(layout.PrefixNamespace, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		name, stored := string(key[1:]), &statepb.Namespace{}
		if err := stored.UnmarshalVTUnsafe(bytes.Clone(value)); err != nil { // it outlives the iterator
			k.report("namespace %s cannot be decoded: %v", name, err)
		}
		k.namespaces[name] = stored
		if owner := trash.Owner(name); owner != api.DefaultNamespace && k.namespaces[owner] == nil {
			k.report("namespace %s has a trash but does not exist", owner)
		}
		compare := func(what string, got, counted uint64) {
			if got != counted {
				k.report("namespace %s has %d %s, the counter says %d", name, got, what, counted)
			}
		}
		compare("claims", recount[name].GetClaims(), stored.Claims)
		compare("pending claims", recount[name].GetPending()+recount[trash.Of(name)].GetPending(), stored.Pending)
		compare("bytes", recount[name].GetBytes()+recount[trash.Of(name)].GetBytes(), stored.Bytes) // a trash sorts after its owner
		compare("CIDs", recount[name].GetCids(), stored.Cids)
		delete(recount, name)
		return nil
	})
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(recount)) {
		k.report("namespace %s has %d claims but does not exist", name, recount[name].Claims)
	}
	return k.scan(layout.PrefixUsage, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		if err := new(statepb.UsageDays).UnmarshalVTUnsafe(value); err != nil {
			k.report("the usage of namespace %s cannot be decoded: %v", key[1:], err)
		}
		if k.namespaces[string(key[1:])] == nil {
			k.report("namespace %s has daily usage but does not exist", key[1:])
		}
		return nil
	})
}

func (k *checker) checkAPITokens() error {
	index := layout.Index{Prefix: layout.PrefixTokenByScope, Name: "token index by namespace"}
	err := k.scan(layout.PrefixAPIToken, func(key, value []byte) error {
		k.counted.RecordSum += layout.RecordHash(key, value)
		token, err := layout.DecodeAPIToken(string(key[1:]), value)
		if err != nil {
			k.report("%v", err)
			return nil
		}
		if token.Namespace != api.DefaultNamespace && k.namespaces[token.Namespace] == nil {
			k.report("namespace %s has the token %s but does not exist", token.Namespace, token.ID)
		}
		k.expect(layout.TokenByScopeKey(token.Namespace, token.ID))
		return nil
	})
	if err != nil {
		return err
	}
	ok, err := k.asExpected(index)
	if err == nil && !ok {
		k.report("the %s does not match the %d tokens", index.Name, k.want[index.Prefix].keys)
	}
	return err
}

// checkNamespaceFeeds checks that each entry of a namespace's change feed can be decoded, belongs
// to an existing namespace, and has a log index that is applied and not yet trimmed.
func (k *checker) checkNamespaceFeeds() error {
	return k.scan(layout.PrefixNamespaceChange, func(key, value []byte) error {
		name, suffix, _ := bytes.Cut(key[1:], []byte{0})
		namespace := k.namespaces[string(name)]
		if len(suffix) != 8 || new(statepb.Changes).UnmarshalVTUnsafe(value) != nil || namespace == nil {
			k.report("the change feed under key %x is corrupt or has no namespace", key)
			return nil
		}
		index, floor := binary.BigEndian.Uint64(suffix), max(k.meta.ChangeFloor, namespace.ChangeFloor)
		if index <= floor || index > k.meta.Applied {
			k.report("the change feed of namespace %s holds index %d, its bounds are %d and %d", name, index, floor, k.meta.Applied)
		}
		return nil
	})
}

// checkAudit checks that each audit log entry can be decoded and has a log index that is applied
// and not yet trimmed, and that times never decrease, which searches by time rely on.
func (k *checker) checkAudit() error {
	latest := int64(0)
	return k.scan(layout.PrefixAudit, func(key, value []byte) error {
		entry := &statepb.AuditEntry{}
		if len(key) != 9 || entry.UnmarshalVTUnsafe(value) != nil || slices.ContainsFunc(entry.Items, func(item *statepb.AuditItem) bool {
			_, err := cid.Cast(item.Cid)
			return int(item.Group) >= len(entry.Groups) || err != nil && len(item.Cid) > 0
		}) {
			k.report("the audit log cannot be read under key %x", key)
			return nil
		}
		index := binary.BigEndian.Uint64(key[1:])
		if index <= k.meta.AuditFloor || index > k.meta.Applied {
			k.report("the audit log holds index %d, its bounds are %d and %d", index, k.meta.AuditFloor, k.meta.Applied)
		}
		if entry.Latest < latest || entry.Latest > k.meta.AuditLatest {
			k.report("the audit log is out of order at index %d", index)
		}
		latest = entry.Latest
		return nil
	})
}
