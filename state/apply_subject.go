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

// subject is a pin that commands of an entry speak of, as those before left it.
// (An indexed batch would sort every key, also those that nobody reads.)
type subject struct {
	c       cid.Cid
	invalid error // why it is no CID
	key     []byte
	value   []byte // nil: there is none
	read    bool   // value is known
	changed bool   // by this entry
}

// bytes is the CID in its bytes.
func (s *subject) bytes() []byte { return s.key[1:] }

// subjects are the pins that the commands of an entry speak of.
type subjects struct {
	g       *generation
	batch   *pebble.Batch
	changes []*subject // written or removed, in the order of their first change
	missed  int        // pins that were looked up and not found
}

// find returns the pin that each command speaks of, nil for those that speak
// of none. Of many, the pins are read ahead in the order of their keys: one
// iterator that only moves forward finds them in a fraction of the time of single
// reads.
func (t *subjects) find(commands []statepb.Command) ([]*subject, error) {
	of := make([]*subject, len(commands))
	size := 0
	for i := range commands {
		data, _ := cidBytes(&commands[i])
		size += 1 + len(data)
	}
	all, keys := make([]subject, len(commands)), make([]byte, 0, size)
	order := make([]int, 0, len(commands))
	for i := range commands {
		data, ok := cidBytes(&commands[i])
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
	may := distinct[:0]
	for _, i := range distinct {
		if all[i].read = t.g.present.lacks(all[i].c.KeyString()); !all[i].read {
			may = append(may, i)
		}
	}
	t.g.bursts.Wrote(len(distinct)-len(may), len(distinct))
	if len(may) < readAheadFrom {
		return of, nil
	}
	return of, t.readAhead(all, may)
}

// readAheadFrom is the number of pins from which an iterator is worth its making.
const readAheadFrom = 32

func (t *subjects) readAhead(all []subject, order []int) error {
	it, err := t.g.db.NewIter(&pebble.IterOptions{UseL6Filters: true})
	if err != nil {
		return fmt.Errorf("read pins: %w", err)
	}
	for _, i := range order {
		s := &all[i]
		s.read = true
		if !it.SeekPrefixGE(s.key) || !bytes.Equal(it.Key(), s.key) {
			if err := it.Error(); err != nil { // the next seek forgets it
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

// stored reads a pin as earlier commands of the entry left it; nil: there is none.
func (t *subjects) stored(s *subject) (pin *statepb.Pin, err error) {
	if !s.read {
		if s.value, _, err = layout.Get(t.g.db, s.key); err != nil {
			return nil, err
		}
		s.read = true
		if s.value == nil {
			t.missed++
		}
	}
	if s.value == nil {
		return nil, nil
	}
	return decodeStored(s.bytes(), s.value)
}

// changed notes that a pin is written or removed.
func (t *subjects) changed(s *subject) {
	if !s.changed {
		s.changed = true
		t.changes = append(t.changes, s)
	}
}

// set writes a pin.
func (t *subjects) set(s *subject, value []byte) error {
	s.value, s.read = value, true
	return t.batch.Set(s.key, value, nil)
}

// drop removes a pin.
func (t *subjects) drop(s *subject) error {
	s.value, s.read = nil, true
	return t.batch.Delete(s.key, nil)
}

// cidBytes is the CID of the pin that a command speaks of, if it speaks of one.
func cidBytes(c *statepb.Command) (data []byte, ok bool) {
	switch op := c.Op.(type) {
	case *statepb.Command_Pin:
		return op.Pin.Pin.Cid, true
	case *statepb.Command_Unpin:
		return op.Unpin.Cid, true
	}
	return nil, false
}
