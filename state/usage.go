package state

import (
	"cmp"
	"fmt"
	"math"
	"math/bits"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Usage is counted in byte-seconds of 128 bits, so that it is exact and cannot overflow. A namespace's
// record holds the current day's; earlier days are in its UsageDays, which is written once a day.
const (
	usageDays      = 400 // how many days are kept, including the current one
	secondsPerHour = 3600
	secondsPerDay  = 24 * secondsPerHour
	lastSecond     = 253402300799 // the end of the year 9999
)

// clampTime limits a time in Unix seconds to the range in which usage is counted.
func clampTime(at int64) int64 { return min(max(at, 0), lastSecond) }

// accrue adds to a namespace's byte-seconds its current size times the seconds up to at (Unix), and
// returns the days that have ended. An earlier time adds nothing, so no period counts twice if a
// leader's clock goes back.
func accrue(n *statepb.Namespace, at int64) (ended []*statepb.UsageDay) {
	at = clampTime(at)
	if first := (at/secondsPerDay - usageDays + 1) * secondsPerDay; n.AccruedAt < first {
		n.AccruedAt, n.AccruedHigh, n.AccruedLow = first, 0, 0
	}
	for n.AccruedAt < at {
		day := n.AccruedAt / secondsPerDay
		until := min(at, (day+1)*secondsPerDay)
		high, low := bits.Mul64(n.Bytes, uint64(until-n.AccruedAt))
		n.AccruedHigh, n.AccruedLow = add128(n.AccruedHigh, n.AccruedLow, high, low)
		if n.AccruedAt = until; until%secondsPerDay == 0 {
			ended = append(ended, takeAccrued(n, day))
		}
	}
	return ended
}

// takeAccrued returns a namespace's accumulated byte-seconds as the usage of day, and resets them.
func takeAccrued(n *statepb.Namespace, day int64) *statepb.UsageDay {
	out := &statepb.UsageDay{Day: day, High: n.AccruedHigh, Low: n.AccruedLow}
	n.AccruedHigh, n.AccruedLow = 0, 0
	return out
}

// accrueAll is like accrue but also returns the unfinished day.
func accrueAll(n *statepb.Namespace, at int64) []*statepb.UsageDay {
	ended := accrue(n, at)
	return append(ended, takeAccrued(n, n.AccruedAt/secondsPerDay))
}

func add128(aHigh, aLow, bHigh, bLow uint64) (high, low uint64) {
	low, carry := bits.Add64(aLow, bLow, 0)
	return aHigh + bHigh + carry, low
}

func sumDays(into, other *statepb.UsageDay) {
	into.High, into.Low = add128(into.High, into.Low, other.High, other.Low)
}

func maxDays(into, other *statepb.UsageDay) {
	if cmp.Or(cmp.Compare(other.High, into.High), cmp.Compare(other.Low, into.Low)) > 0 {
		into.High, into.Low = other.High, other.Low
	}
}

func findDay(days []*statepb.UsageDay, day int64) (int, bool) {
	return slices.BinarySearchFunc(days, day, func(d *statepb.UsageDay, day int64) int { return cmp.Compare(d.Day, day) })
}

// mergeDays inserts more into the sorted days, and combines the figures for the same day.
func mergeDays(days, more []*statepb.UsageDay, combine func(into, other *statepb.UsageDay)) []*statepb.UsageDay {
	for _, day := range more {
		if i, found := findDay(days, day.Day); found {
			combine(days[i], day)
		} else if day.High != 0 || day.Low != 0 {
			days = slices.Insert(days, i, day)
		}
	}
	return days
}

// usageDayToProto converts an imported day. An invalid date becomes a negative day, which Apply rejects.
func usageDayToProto(in api.DailyUsage) *statepb.UsageDay {
	out := &statepb.UsageDay{Day: -1}
	if date, err := time.Parse(time.DateOnly, in.Day); err == nil {
		out.Day = date.Unix() / secondsPerDay
	}
	out.High, out.Low = bits.Mul64(in.ByteHours, secondsPerHour)
	return out
}

// byteHours converts a day's byte-seconds to byte-hours, rounding down. The result is capped at
// math.MaxUint64, which is about 680 PiB stored for a day.
func byteHours(day *statepb.UsageDay) uint64 {
	if day.High >= secondsPerHour {
		return math.MaxUint64
	}
	hours, _ := bits.Div64(day.High, day.Low, secondsPerHour)
	return hours
}

func decodeUsage(namespace string, value []byte) ([]*statepb.UsageDay, error) {
	stored := &statepb.UsageDays{}
	if err := stored.UnmarshalVTUnsafe(value); err != nil {
		return nil, fmt.Errorf("decode the usage of namespace %s: %w", namespace, err)
	}
	return stored.Days, nil
}

// addUsage adds the byte-seconds in more to the stored daily usage of a namespace.
func (t *tx) addUsage(namespace string, more []*statepb.UsageDay) error {
	if len(more) == 0 {
		return nil
	}
	return t.editUsage(namespace, func(days []*statepb.UsageDay) []*statepb.UsageDay { return mergeDays(days, more, sumDays) })
}

// importUsage raises each day's usage of a namespace to the imported figure if that is higher, so
// that repeating an import adds nothing.
func (t *tx) importUsage(namespace string, imported []*statepb.UsageDay, at int64) error {
	if len(imported) == 0 {
		return nil
	}
	own := accrueAll(t.namespaces.edit(namespace), at)
	return t.editUsage(namespace, func(days []*statepb.UsageDay) []*statepb.UsageDay {
		return mergeDays(mergeDays(days, own, sumDays), imported, maxDays)
	})
}

// editUsage applies edit to the stored daily usage of an existing namespace, and drops the days
// that are more than usageDays old.
func (t *tx) editUsage(namespace string, edit func([]*statepb.UsageDay) []*statepb.UsageDay) error {
	key := layout.UsageKey(namespace)
	old, err := t.records.get(key)
	if err != nil {
		return err
	}
	days, err := decodeUsage(namespace, old)
	if err != nil {
		return err
	}
	days = edit(days)
	first, _ := findDay(days, t.namespaces.get(namespace).AccruedAt/secondsPerDay-usageDays+1)
	if days = days[first:]; len(days) == 0 {
		return t.records.replace(key, old, nil)
	}
	return t.records.replace(key, old, marshal(&statepb.UsageDays{Days: days}))
}

// DailyUsage returns the usage of a namespace on every day (UTC) from that of from to that of now, oldest
// first. It leaves out days before the namespace existed and all but the last 400. The default namespace
// has no days; an unknown one fails with not_found.
func (r *reader) DailyUsage(namespace string, from, now time.Time) (days []api.DailyUsage, err error) {
	if namespace == api.DefaultNamespace {
		return nil, nil
	}
	err = r.withSnapshot(func(_ *generation, snapshot pebble.Reader) error {
		days, err = dailyUsage(snapshot, namespace, from, now)
		return err
	})
	return days, err
}

func dailyUsage(snapshot pebble.Reader, name string, from, now time.Time) ([]api.DailyUsage, error) {
	namespace, err := layout.LoadNamespace(snapshot, name)
	if err != nil {
		return nil, err
	}
	if namespace == nil {
		return nil, unknownNamespace(name)
	}
	value, _, err := layout.Get(snapshot, layout.UsageKey(name))
	if err != nil {
		return nil, err
	}
	days, err := decodeUsage(name, value)
	if err != nil {
		return nil, err
	}
	days = mergeDays(days, accrueAll(namespace, now.Unix()), sumDays)
	first, last := clampTime(namespace.Created)/secondsPerDay, clampTime(now.Unix())/secondsPerDay
	if len(days) > 0 {
		first = min(first, days[0].Day)
	}
	var out []api.DailyUsage
	for day := max(first, clampTime(from.Unix())/secondsPerDay, last-usageDays+1); day <= last; day++ {
		usage := api.DailyUsage{Day: time.Unix(day*secondsPerDay, 0).UTC().Format(time.DateOnly)}
		if i, found := findDay(days, day); found {
			usage.ByteHours = byteHours(days[i])
		}
		out = append(out, usage)
	}
	return out, nil
}
