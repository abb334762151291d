package traffic

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	reportDays = 400 // as for storage
	keptMonths = 15  // the most that reportDays can touch
)

// month is the traffic of a namespace in a calendar month. Its JSON is permanent.
type month struct {
	Days  map[int]amount `json:"days"`  // by day of the month
	Round string         `json:"round"` // the last one that was added
}

// monthKey returns the record with a date. The traffic that no customer pays for is in cluster-wide ones.
func monthKey(namespace string, date time.Time) state.RecordKey {
	name := date.Format(ops.MonthLayout)
	if namespace == api.DefaultNamespace || namespace == api.Unattributed {
		return state.RecordKey{Kind: managed.TrafficKind, Name: namespace + "/" + name}
	}
	return state.RecordKey{Kind: managed.TrafficKind, Namespace: namespace, Name: name}
}

// addToMonth returns the changes that add a round's counts for one record, unless that has them.
func addToMonth(pinset Pinset, round string, counts []ops.TrafficCount) (changes []state.RecordChange, _ error) {
	key := monthKey(counts[0].Namespace, dateOf(counts[0].Day))
	record, err := pinset.Record(key)
	m, invalid := decode[month](record)
	if err != nil || m.Round == round {
		return nil, err
	}
	if m.Round = round; m.Days == nil || invalid != nil { // an older peer imports any value, which must not stop all billing
		m.Days = map[int]amount{}
	}
	for _, count := range counts {
		day := dateOf(count.Day).Day()
		m.Days[day] = m.Days[day].plus(count.Bytes)
	}
	if record.Revision == 0 {
		changes, err = makeRoom(pinset, key)
	}
	return append(changes, put(key, record.Revision, m)), err
}

// makeRoom returns the removals of the months that a new one displaces. It goes by their number, because a wrong
// clock would make all of them look old.
func makeRoom(pinset Pinset, added state.RecordKey) (older []state.RecordChange, _ error) {
	for record, err := range pinset.Records(added.Kind, added.Namespace) {
		if err != nil {
			return nil, err
		}
		if path.Dir(record.Name) == path.Dir(added.Name) && record.Name < added.Name {
			older = append(older, removal(record))
		}
	}
	return older[:max(0, len(older)+1-keptMonths)], nil
}

// Restorer returns the kind of the months, for imports. Each figure becomes the higher of the saved and the
// current one, so that repeating an import adds nothing.
func Restorer() records.Restorer {
	return records.Kind[month]{Name: managed.TrafficKind, Check: checkMonth, Restore: func(current, saved month) month {
		if current.Days == nil {
			current.Days = map[int]amount{}
		}
		for day, bytes := range saved.Days {
			for s, have := range current.Days[day] {
				bytes[s] = max(bytes[s], have)
			}
			current.Days[day] = bytes
		}
		return current
	}}
}

// JournalRestorer returns a kind that makes an import refuse the journal, which no export has.
func JournalRestorer() records.Restorer {
	return records.Kind[head]{Name: managed.TrafficJournalKind, Check: func(records.Entry[head]) error {
		return errors.New("only the leader writes this kind of record")
	}}
}

func checkMonth(saved records.Entry[month]) error {
	first, err := time.Parse(ops.MonthLayout, saved.Name)
	if err != nil || saved.Namespace == records.ClusterWide || saved.Namespace == api.DefaultNamespace {
		return errors.New("it must belong to a customer's namespace, and be named after a month, such as 2030-01")
	}
	for day := range saved.Value.Days {
		if day < 1 || day > first.AddDate(0, 1, -1).Day() {
			return fmt.Errorf("the month has no day %d", day)
		}
	}
	return nil
}

// Fill sets the traffic of a namespace's days, which are in order.
func Fill(pinset Pinset, namespace string, days []api.DailyUsage) error {
	var loaded time.Time
	var m month
	for i := range days {
		date, err := time.Parse(time.DateOnly, days[i].Day)
		if first := date.AddDate(0, 0, 1-date.Day()); err == nil && !first.Equal(loaded) {
			record, unread := pinset.Record(monthKey(namespace, date))
			m, err = decode[month](record)
			loaded, err = first, cmp.Or(unread, err)
		}
		if err != nil {
			return err
		}
		days[i].Served = m.Days[date.Day()].traffic()
	}
	return nil
}

// Unbilled returns the reports of the default namespace and of api.Unattributed, with those days from since to
// now that have traffic.
func Unbilled(pinset Pinset, since, now time.Time) ([]api.UsageReport, error) {
	var days []api.DailyUsage
	for day := max(dayOf(since), dayOf(now)-reportDays+1); day <= dayOf(now); day++ {
		days = append(days, api.DailyUsage{Day: dateOf(day).Format(time.DateOnly)})
	}
	reports := []api.UsageReport{{Namespace: api.DefaultNamespace}, {Namespace: api.Unattributed}}
	for i := range reports {
		if err := Fill(pinset, reports[i].Namespace, days); err != nil {
			return nil, err
		}
		for _, day := range days {
			if day.Served.Bytes > 0 {
				reports[i].Days = append(reports[i].Days, day)
			}
		}
	}
	return reports, nil
}
