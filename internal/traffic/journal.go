package traffic

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

// No command changes two records, so a round is a write-ahead journal: its counts are stored in parts, one write of
// the head commits them, each month then gets them together with the round's ID, and the parts are removed.
const (
	headName      = "head"
	countsPerPart = 300 // at most 200 bytes each, which fits in a record
	monthsPerCall = 256 // keeps log entries small
	// maxRemembered is the number of peers in the head above which removed ones are forgotten.
	maxRemembered = 256
)

// head names the last committed round. Its JSON is permanent, like that of part.
type head struct {
	Round     string            `json:"round"`
	Committed map[string]uint64 `json:"committed"` // number of the last batch of each peer
	revision  uint64
}

type part struct {
	Round  string             `json:"round"`
	After  uint64             `json:"after"` // revision of the head that the round replaces
	Counts []ops.TrafficCount `json:"counts"`
}

func journalKey(name string) state.RecordKey {
	return state.RecordKey{Kind: managed.TrafficJournalKind, Name: name}
}

func put[T head | part | month](key state.RecordKey, revision uint64, value T) state.RecordChange {
	text, _ := json.Marshal(value) // these types have only strings and integers
	return state.RecordChange{Key: key, Expect: revision, Value: string(text)}
}

func removal(record state.Record) state.RecordChange {
	return state.RecordChange{Key: record.RecordKey, Expect: record.Revision, Remove: true}
}

// decode returns the zero value for a record that does not exist.
func decode[T head | part | month](record state.Record) (value T, _ error) {
	if record.Revision == 0 {
		return value, nil
	}
	if err := json.Unmarshal([]byte(record.Value), &value); err != nil {
		return value, api.Errorf(api.CodeInternal, "the stored %s is invalid: %w", record.RecordKey, err)
	}
	return value, nil
}

func (c *Collector) head() (head, error) {
	record, unread := c.deps.Pinset.Record(journalKey(headName))
	h, err := decode[head](record)
	if h.revision = record.Revision; h.Committed == nil {
		h.Committed = map[string]uint64{}
	}
	return h, cmp.Or(unread, err)
}

// beginRound commits counts. next is the head of the finished round, with the new batch numbers.
func (c *Collector) beginRound(ctx context.Context, next head, counts []ops.TrafficCount) error {
	next.Round = rand.Text()[:16] // unlike a number, it cannot equal the round in an imported month
	if members := c.deps.Members(); len(next.Committed) > maxRemembered && len(members) > 0 {
		maps.DeleteFunc(next.Committed, func(text string, _ uint64) bool {
			id, err := peer.Decode(text)
			return err != nil || !slices.Contains(members, id)
		})
	}
	number := 0
	for some := range slices.Chunk(counts, countsPerPart) {
		number++
		if err := c.write(ctx, put(journalKey(fmt.Sprint(next.Round, "/", number)), 0, part{next.Round, next.revision, some})); err != nil {
			return err
		}
	}
	return c.write(ctx, put(journalKey(headName), next.revision, next))
}

// finishRound adds the last round to the months that lack it, and returns its head. It removes the parts of that
// round and of those that can no longer be committed.
func (c *Collector) finishRound(ctx context.Context) (head, error) {
	last, err := c.head()
	if err != nil {
		return last, err
	}
	var counts []ops.TrafficCount
	var obsolete []state.RecordChange
	for record, err := range c.deps.Pinset.Records(managed.TrafficJournalKind, records.ClusterWide) {
		if record.Name == headName {
			continue
		}
		p, invalid := decode[part](record)
		if err := cmp.Or(err, invalid); err != nil {
			return last, err
		}
		if p.Round == last.Round {
			counts = append(counts, p.Counts...)
		}
		if p.After < last.revision {
			obsolete = append(obsolete, removal(record))
		}
	}
	for months := range slices.Chunk(byMonth(counts), monthsPerCall) {
		if err := c.addToMonths(ctx, last, months); err != nil {
			return last, err
		}
	}
	return last, c.write(ctx, obsolete...)
}

// byMonth groups counts by their record.
func byMonth(counts []ops.TrafficCount) (groups [][]ops.TrafficCount) {
	index := map[state.RecordKey]int{}
	for _, count := range counts {
		key := monthKey(count.Namespace, dateOf(count.Day))
		if _, known := index[key]; !known {
			index[key], groups = len(groups), append(groups, nil)
		}
		groups[index[key]] = append(groups[index[key]], count)
	}
	return groups
}

func (c *Collector) addToMonths(ctx context.Context, round head, months [][]ops.TrafficCount) error {
	planned := make([][]state.RecordChange, len(months))
	for i, counts := range months {
		var err error
		if planned[i], err = addToMonth(c.deps.Pinset, round.Round, counts); err != nil {
			return err
		}
	}
	// A month remembers only its last round, so what was read above means nothing once another has begun.
	if now, err := c.head(); err != nil || now.revision != round.revision {
		return cmp.Or[error](err, api.Errorf(api.CodeConflict, "another leader has collected traffic in the meantime"))
	}
	var changes []state.RecordChange
	for i, counts := range months {
		if payerOf(counts[0]).existsIn(c.deps.Pinset) {
			changes = append(changes, planned[i]...)
		}
	}
	return c.write(ctx, changes...)
}
