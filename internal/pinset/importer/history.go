package importer

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/state"
)

// History is what a cluster's audit log says. It tells an item that was withdrawn from one that the cluster never
// had, so that a restore into a new cluster needs no choice, also when it is resumed.
type History struct {
	Complete bool              // no audit record has expired
	Since    time.Time         `json:",omitzero"` // of the oldest record
	Removed  []state.RecordKey // records, webhooks and namespaces
}

// ReadHistory summarizes an audit log.
func ReadHistory(ctx context.Context, log func(context.Context, api.AuditQuery) iter.Seq2[api.AuditRecord, error]) (*History, error) {
	h, removed := &History{Complete: true}, map[state.RecordKey]bool{}
	for record, err := range log(ctx, api.AuditQuery{}) {
		if err != nil {
			return nil, err
		}
		h.Since = cmp.Or(h.Since, record.Time)
		kind, isRemoval := strings.CutSuffix(record.Action, "_remove")
		key := state.RecordKey{Kind: kind, Namespace: record.Namespace, Name: record.Detail}
		if record.Action == "unpin" && record.Detail == publicationKind { // its record was a claim
			key, isRemoval = publicationKey(record.Namespace), true
		}
		if isRemoval && slices.Contains(ChangeKinds(), key.Kind) && !removed[key] {
			removed[key], h.Removed = true, append(h.Removed, key)
		}
	}
	for _, err := range log(ctx, api.AuditQuery{Complete: true, Limit: 1}) {
		h.Complete = err == nil
	}
	return h, nil
}

// noteWritten notes a time that the input contains, so it was not written before. It ignores one from a wrong clock.
func (i *Importer) noteWritten(at time.Time) {
	if at.After(i.Written) && !at.After(cmp.Or(i.Rules.Now, time.Now())) {
		i.Written = at
	}
}

// noteUsage is noteWritten for a namespace, whose usage ends on the day of the export.
func (i *Importer) noteUsage(namespace backup.Namespace) {
	i.noteWritten(namespace.Created)
	for _, usage := range namespace.Days {
		day, _ := time.Parse(time.DateOnly, usage.Day) // zero if invalid
		i.noteWritten(day)
	}
}

// present is an index of a TenantsResult.
type present struct {
	History
	namespaces map[string]api.Namespace
	values     map[state.RecordKey]string // of the records; empty for webhooks
	removed    map[state.RecordKey]bool

	namesOnStandby bool
	olderPeer      bool // it tells no history, and to a restore no records
}

// indexPresent returns the index for an input that was written at the given time or later.
func indexPresent(current TenantsResult, written time.Time) present {
	p := present{History: *cmp.Or(current.History, &History{}), olderPeer: current.History == nil,
		namespaces: map[string]api.Namespace{api.DefaultNamespace: {}},
		values:     map[state.RecordKey]string{}, removed: map[state.RecordKey]bool{}, namesOnStandby: current.NamesOnStandby}
	p.Complete = p.Complete || !p.Since.IsZero() && written.After(p.Since) // it has every removal that followed
	for _, namespace := range current.Namespaces {
		p.namespaces[namespace.Name] = namespace.Namespace
	}
	for _, key := range p.Removed {
		p.removed[key] = true
	}
	for _, record := range slices.Concat(current.Records, current.Secrets) {
		if nameOf(record.Value).Removed {
			p.removed[record.RecordKey] = true
		}
		p.values[record.RecordKey] = record.Value
	}
	return p
}

// The reasons why an item is missing.
const (
	wasRemoved   = "was removed"
	mayBeRemoved = "is missing, and the audit log does not show whether it was removed"
)

// withdrawal says why an item that the cluster lacks counts as withdrawn. It is empty if the cluster never had it.
func (p present) withdrawal(key state.RecordKey) string {
	key.Namespace = cmp.Or(key.Namespace, api.DefaultNamespace) // as in the audit log
	switch {
	case p.removed[key]:
		return wasRemoved
	case p.removed[namespaceKey(key.Namespace)] && key.Kind == webhookKind: // that has no audit record of its own
		return wasRemoved
	case !p.Complete:
		return mayBeRemoved
	}
	return ""
}

func namespaceKey(name string) state.RecordKey {
	return state.RecordKey{Kind: namespaceKind, Namespace: name}
}

// WebhookKey names a webhook among records.
func WebhookKey(namespace, id string) state.RecordKey {
	return state.RecordKey{Kind: webhookKind, Namespace: namespace, Name: id}
}
