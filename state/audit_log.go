package state

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"math"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// auditLog collects the audit records of one log entry. Records with the same caller, action, namespace
// and time share a group, so each costs little more than its CID.
type auditLog struct {
	entry  statepb.AuditEntry
	groups map[string]uint32 // position in entry.Groups, by encoded caller, action, time and namespace
	key    []byte            // scratch buffer
}

// add appends an audit record for the action in by, or does nothing if by is nil. c is a binary
// CID, or nil.
func (a *auditLog) add(by *statepb.Actor, namespace string, at int64, c, detail []byte) {
	if by == nil {
		return
	}
	a.key = binary.AppendVarint(a.key[:0], at)
	for _, field := range [...][]byte{by.Action, by.User, by.Token, by.From} {
		a.key = append(binary.AppendUvarint(a.key, uint64(len(field))), field...)
	}
	a.key = append(a.key, namespace...)
	group, known := a.groups[string(a.key)]
	if !known {
		if a.groups == nil {
			a.groups = map[string]uint32{}
		}
		group = uint32(len(a.entry.Groups))
		a.groups[string(a.key)] = group
		a.entry.Groups = append(a.entry.Groups, &statepb.AuditGroup{By: by, Namespace: []byte(namespace), At: at})
	}
	a.entry.Items = append(a.entry.Items, &statepb.AuditItem{Group: group, Cid: c, Detail: detail})
}

// writeAudit stores this entry's audit records under one key.
func (t *tx) writeAudit() error {
	entry := &t.audit.entry
	if len(entry.Items) == 0 {
		return nil
	}
	for _, group := range entry.Groups {
		t.meta.AuditLatest = max(t.meta.AuditLatest, group.At)
	}
	entry.Latest = t.meta.AuditLatest
	key, value := layout.LogKey(layout.PrefixAudit, t.index), marshal(entry)
	t.meta.AuditSum += layout.RecordHash(key, value)
	return t.batch.Set(key, value, nil)
}

func (t *tx) addAudit(op *statepb.AuditOp) (Result, error) {
	if len(op.By.Action) == 0 {
		return reject(api.CodeInvalid, "an audit record needs an action"), nil
	}
	if _, err := cid.Cast(op.Cid); err != nil && len(op.Cid) > 0 {
		return reject(api.CodeInvalid, "an audit record has an invalid CID: %w", err), nil
	}
	t.audit.add(op.By, string(op.Namespace), op.At, op.Cid, op.Detail)
	return Result{}, nil
}

// trimAudit deletes the audit records from before op.Before, and those up to op.Through, with a single range deletion.
func (t *tx) trimAudit(op *statepb.TrimAuditOp) error {
	floor, err := lastAuditBefore(t.g.db, t.meta.AuditFloor, op.Before)
	if floor = max(floor, min(op.Through, t.index-1)); err != nil || floor == t.meta.AuditFloor {
		return err
	}
	from := layout.LogKey(layout.PrefixAudit, t.meta.AuditFloor+1)
	t.meta.AuditFloor = floor
	return t.batch.DeleteRange(from, layout.LogKey(layout.PrefixAudit, floor+1), nil)
}

// auditAfter returns an iterator over the audit entries with a log index above index.
func auditAfter(r pebble.Reader, index uint64) (*pebble.Iterator, error) {
	return r.NewIter(&pebble.IterOptions{LowerBound: append(layout.LogKey(layout.PrefixAudit, index), 0),
		UpperBound: layout.PrefixEnd([]byte{layout.PrefixAudit})})
}

// decodeAudit returns the entry at the iterator. It is valid until the iterator moves.
func decodeAudit(it *pebble.Iterator) (uint64, *statepb.AuditEntry, error) {
	value, err := it.ValueAndErr()
	if err != nil {
		return 0, nil, err
	}
	entry := &statepb.AuditEntry{}
	if err := entry.UnmarshalVTUnsafe(value); err != nil || len(it.Key()) != 9 {
		return 0, nil, fmt.Errorf("the audit entry under key %x is corrupt", it.Key())
	}
	return binary.BigEndian.Uint64(it.Key()[1:]), entry, nil
}

// lastAuditBefore returns the highest log index above floor up to which all audit records are from before a
// time in Unix seconds, or floor. It is a binary search: AuditEntry.Latest never decreases.
func lastAuditBefore(r pebble.Reader, floor uint64, before int64) (uint64, error) {
	it, err := auditAfter(r, floor)
	if err != nil {
		return 0, err
	}
	for low, high := floor, uint64(math.MaxUint64); low < high; {
		middle := low + (high-low)/2 + 1
		if !it.SeekGE(layout.LogKey(layout.PrefixAudit, middle)) {
			if err := it.Error(); err != nil { // the next seek clears the error
				return 0, errors.Join(err, it.Close())
			}
			high = middle - 1
			continue
		}
		index, entry, err := decodeAudit(it)
		if err != nil {
			return 0, errors.Join(err, it.Close())
		}
		if entry.Latest < before {
			low, floor = index, index
		} else {
			high = middle - 1
		}
	}
	return floor, errors.Join(it.Error(), it.Close())
}

// LastWrite returns the time of the last audited write, or the zero time if there has been none.
func (r *reader) LastWrite() (time.Time, error) {
	meta := r.databases.current().cached().meta
	at := meta.AuditLatest // only if all records are trimmed, because it stays ahead after one misdated record
	if at == 0 {
		return time.Time{}, nil
	}
	err := r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
		it, err := auditAfter(snapshot, meta.AuditFloor)
		if err != nil {
			return err
		}
		if it.Last() {
			var entry *statepb.AuditEntry
			_, entry, err = decodeAudit(it)
			for _, group := range entry.GetGroups() {
				at = group.At
			}
		}
		return errors.Join(err, it.Error(), it.Close())
	})
	return time.Unix(at, 0), err
}

// Audit lists the audit records that match query, oldest first. It seeks to After and Since, and scans
// for the other conditions until ctx is done. Times are in whole seconds.
func (r *reader) Audit(ctx context.Context, query api.AuditQuery) iter.Seq2[api.AuditRecord, error] {
	return snapshotSeq(r, func(snapshot pebble.Reader, yield func(api.AuditRecord) error) error {
		return scanAudit(snapshot, query, r.databases.stopCheck(ctx), yield)
	})
}

func scanAudit(snapshot pebble.Reader, query api.AuditQuery, stop func() error, yield func(api.AuditRecord) error) error {
	meta, err := layout.LoadMeta(snapshot)
	if err != nil {
		return err
	}
	if query.Complete && meta.AuditFloor > query.After {
		return api.Errorf(api.CodeGone, "the audit records up to log index %d have expired", meta.AuditFloor)
	}
	after := max(query.After, meta.AuditFloor)
	if !query.Since.IsZero() {
		if after, err = lastAuditBefore(snapshot, after, query.Since.Unix()); err != nil {
			return err
		}
	}
	it, err := auditAfter(snapshot, after)
	if err != nil {
		return err
	}
	count := 0
	for ok := it.First(); ok && err == nil && (query.Limit <= 0 || count < query.Limit); ok = it.Next() {
		if err = stop(); err == nil {
			err = matchAudit(it, query, func(record api.AuditRecord) error {
				count++
				return yield(record)
			})
		}
	}
	return errors.Join(err, it.Error(), it.Close())
}

// matchAudit calls yield with the matching records of the entry at the iterator.
func matchAudit(it *pebble.Iterator, q api.AuditQuery, yield func(api.AuditRecord) error) error {
	index, entry, err := decodeAudit(it)
	if err != nil {
		return err
	}
	for _, item := range entry.Items {
		if int(item.Group) >= len(entry.Groups) {
			return fmt.Errorf("the audit entry of log index %d is corrupt", index)
		}
		group := entry.Groups[item.Group]
		by := group.By
		if q.Namespace != "" && q.Namespace != api.AllNamespaces && string(group.Namespace) != q.Namespace ||
			q.Token != "" && string(by.GetToken()) != q.Token ||
			q.Cid.Defined() && string(item.Cid) != q.Cid.KeyString() ||
			group.At < q.Since.Unix() {
			continue
		}
		record := api.AuditRecord{Index: index, Time: time.Unix(group.At, 0).UTC(), Action: string(by.GetAction()),
			Namespace: string(group.Namespace), Detail: string(item.Detail),
			User: string(by.GetUser()), Token: string(by.GetToken()), From: string(by.GetFrom())}
		if err := record.Cid.UnmarshalBinary(item.Cid); err != nil {
			return fmt.Errorf("decode the audit entry of log index %d: %w", index, err)
		}
		if err := yield(record); err != nil {
			return err
		}
	}
	return nil
}
