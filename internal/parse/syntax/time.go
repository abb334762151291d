package syntax

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Unix times outside this range (1973 to 9999) are more likely a year, a spreadsheet's day
// number or milliseconds.
const (
	minUnixSeconds = 100_000_000
	maxUnixSeconds = 253_402_300_799
)

var (
	// timeForm splits a date from an optional time of day and zone.
	timeForm = regexp.MustCompile(`^(.+?)(?:(?:T|,? )(\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[AP]M)?) ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?)?$`)
	yearLast = regexp.MustCompile(`^\d\d?[/-]\d\d?[/-]\d{2,4}\b`)
)

// Time parses RFC 3339, Unix seconds, or a date that can be read in only one way (2030-01-31,
// 2030/01/31, 31.01.2030, 31 Jan 2030) with an optional time of day and offset. Without an
// offset the time is UTC, and a date alone is the start of that day.
func Time(text string) (time.Time, error) {
	if at, err := time.Parse(time.RFC3339, text); err == nil {
		return at, nil
	}
	clean := strings.ToUpper(singleSpaced(text))
	if seconds, err := strconv.ParseInt(clean, 10, 64); err == nil && seconds >= minUnixSeconds && seconds <= maxUnixSeconds {
		return time.Unix(seconds, 0).UTC(), nil
	}
	if yearLast.MatchString(clean) {
		return time.Time{}, fmt.Errorf("%q is ambiguous: the day or the month may come first; write the year first, such as 2030-01-31", text)
	}
	if match := timeForm.FindStringSubmatch(clean); match != nil {
		date, dateOK := firstLayout(match[1], "2006-1-2", "2006/1/2", "20060102", "2.1.2006", "2 Jan 2006", "2-Jan-2006", "2 January 2006", "Jan 2, 2006", "January 2, 2006")
		clock, clockOK := firstLayout(strings.ReplaceAll(match[2], " ", ""), "", "15:04", "15:04:05", "3:04PM", "3:04:05PM")
		zone, zoneOK := firstLayout(match[3], "", "Z", "UTC", "GMT", "-07:00", "-0700", "-07")
		if _, offset := zone.Zone(); dateOK && clockOK && zoneOK {
			at := time.Date(date.Year(), date.Month(), date.Day(), clock.Hour(), clock.Minute(), clock.Second()-offset, clock.Nanosecond(), time.UTC)
			if at.IsZero() || at.Unix() >= 0 && at.Unix() <= maxUnixSeconds { // listings have the zero time for "never"
				return at, nil
			}
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time such as 2030-01-31T12:00:00Z, 2030-01-31 or Unix seconds", text)
}

func firstLayout(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if at, err := time.Parse(layout, text); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}
