package state

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// txPin is the current value of a pin within a transaction. An indexed Pebble batch could serve the
// same purpose, but would sort every key, including those that are never read.
type txPin struct {
	c       cid.Cid
	invalid error // set if the CID cannot be parsed
	key     []byte
	value   []byte // nil if not pinned
	loaded  bool   // value has been read or set
	changed bool   // written or removed by this entry

	changedForAll     bool              // it did not change only as a shard
	changedForDefault bool              // list the change in the default namespace's change feed
	changedFor        []string          // other namespaces whose change feeds list it
	owners            []layout.ClaimRef // the claims on the pin, if a command has read or changed them
}

// cidBytes returns the binary CID.
func (s *txPin) cidBytes() []byte { return s.key[1:] }

// txPins holds the pins that an entry's commands refer to.
type txPins struct {
	g       *generation
	batch   *pebble.Batch
	named   []*txPin // the result of resolve
	changes []*txPin // written or removed, in order of first change
	missed  int      // database lookups that found nothing
}

// resolve returns the pin that each command refers to, or nil for other commands. Commands with the
// same CID share one txPin. For large entries it prefetches the pins in key order, because one
// forward iterator is several times faster than point reads.
func (t *txPins) resolve(commands []statepb.Command) ([]*txPin, error) {
	of := make([]*txPin, len(commands))
	t.named = of
	size := 0
	for i := range commands {
		data, _ := commandCID(&commands[i])
		size += 1 + len(data)
	}
	all, keys := make([]txPin, len(commands)), make([]byte, 0, size)
	order := make([]int, 0, len(commands))
	for i := range commands {
		data, ok := commandCID(&commands[i])
		if !ok {
			continue
		}
		start := len(keys)
		keys = append(append(keys, layout.PrefixPin), data...)
		all[i].c, all[i].invalid = cid.Cast(data)
		all[i].key, of[i] = keys[start:len(keys):len(keys)], &all[i]
		order = append(order, i)
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(bytes.Compare(all[a].key, all[b].key), a-b) })
	distinct := order[:0]
	for k, i := range order {
		if k > 0 && bytes.Equal(all[i].key, all[distinct[len(distinct)-1]].key) {
			of[i] = of[distinct[len(distinct)-1]]
		} else {
			distinct = append(distinct, i)
		}
	}
	candidates := distinct[:0]
	for _, i := range distinct {
		if all[i].loaded = t.g.filter.absent(all[i].c.KeyString()); !all[i].loaded {
			candidates = append(candidates, i)
		}
	}
	t.g.bursts.Wrote(len(distinct)-len(candidates), len(distinct))
	if len(candidates) < prefetchThreshold {
		return of, nil
	}
	return of, t.prefetch(all, candidates)
}

// prefetchThreshold is the number of pins from which one iterator is faster than single reads.
const prefetchThreshold = 32

func (t *txPins) prefetch(all []txPin, order []int) error {
	it, err := t.g.newLookupIter()
	if err != nil {
		return fmt.Errorf("read pins: %w", err)
	}
	for _, i := range order {
		s := &all[i]
		s.loaded = true
		if !it.SeekPrefixGE(s.key) || !bytes.Equal(it.Key(), s.key) {
			if err := it.Error(); err != nil { // the next seek clears the error
				return errors.Join(fmt.Errorf("read pins: %w", err), it.Close())
			}
			t.missed++
			continue
		}
		value, err := it.ValueAndErr()
		if err != nil {
			return errors.Join(fmt.Errorf("read pins: %w", err), it.Close())
		}
		s.value = append(make([]byte, 0, len(value)), value...)
	}
	return it.Close()
}

// stored returns a pin as earlier commands of the entry left it, or nil if there is none.
func (t *txPins) stored(s *txPin) (pin *statepb.Pin, err error) {
	if !s.loaded {
		if s.value, _, err = layout.Get(t.g.db, s.key); err != nil {
			return nil, err
		}
		s.loaded = true
		if s.value == nil {
			t.missed++
		}
	}
	if s.value == nil {
		return nil, nil
	}
	return decodeStored(s.cidBytes(), s.value)
}

// find returns the pin of any CID, for reading. The result does not reflect later commands.
func (t *txPins) find(c cid.Cid) *txPin {
	if i := slices.IndexFunc(t.changes, func(changed *txPin) bool { return changed.c == c }); i >= 0 {
		return t.changes[i]
	}
	return &txPin{c: c, key: layout.PinKey(c.Bytes())}
}

// findForWriting is like find, but later commands see what is written to the result.
func (t *txPins) findForWriting(c cid.Cid) *txPin {
	if i := slices.IndexFunc(t.named, func(s *txPin) bool { return s != nil && s.c == c }); i >= 0 {
		return t.named[i]
	}
	return t.find(c)
}

// markChanged adds a pin, once, to the list of pins that this log entry writes or removes.
func (t *txPins) markChanged(s *txPin) {
	if !s.changed {
		s.changed = true
		t.changes = append(t.changes, s)
	}
}

func (t *txPins) set(s *txPin, value []byte) error {
	s.value, s.loaded = value, true
	return t.batch.Set(s.key, value, nil)
}

func (t *txPins) remove(s *txPin) error {
	s.value, s.loaded = nil, true
	return t.batch.Delete(s.key, nil)
}

// commandCID returns the binary CID of a pin, unpin or claim command.
func commandCID(c *statepb.Command) (data []byte, ok bool) {
	switch op := c.Op.(type) {
	case *statepb.Command_Pin:
		return op.Pin.Pin.Cid, true
	case *statepb.Command_Unpin:
		return op.Unpin.Cid, true
	case *statepb.Command_Claim:
		return op.Claim.Cid, true
	case *statepb.Command_Record:
		return op.Record.Unclaim.GetCid(), op.Record.Unclaim != nil
	}
	return nil, false
}
