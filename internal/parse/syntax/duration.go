package syntax

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

// durationTerm is one number with its unit. A decimal comma has at most two digits after it,
// so that 1,500s is refused.
var durationTerm = regexp.MustCompile(`^(\d+(?:\.\d+|,\d\d?)?|\.\d+) ?(\pL+) ?`)

// Duration parses what time.ParseDuration does, and also days (24 hours), weeks, spaces and
// spelled-out units: 90s, 1h30m, 30d, 2 weeks. Months and years have no fixed length and are refused.
func Duration(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	invalid := fmt.Errorf("%q is not a duration such as 90s, 10m, 48h or 30d", text)
	var total time.Duration
	for rest := singleSpaced(text); ; {
		match := durationTerm.FindStringSubmatch(rest)
		if match == nil {
			return 0, invalid
		}
		unit, factor := durationUnit(match[2])
		term, err := time.ParseDuration(strings.Replace(match[1], ",", ".", 1) + unit)
		if err != nil || factor == 0 || term > (math.MaxInt64-total)/factor {
			return 0, invalid
		}
		total += term * factor
		if rest = rest[len(match[0]):]; rest == "" {
			return total, nil
		}
	}
}

// durationUnit expresses a unit as a multiple of one that time.ParseDuration knows. The
// factor of an unknown unit is 0.
func durationUnit(name string) (unit string, factor time.Duration) {
	if name == "M" { // months in some programs, minutes in others
		return "", 0
	}
	switch name = strings.ToLower(name); name {
	case "ns", "us", "µs", "ms":
		return name, 1
	case "s", "sec", "secs", "second", "seconds":
		return "s", 1
	case "m", "min", "mins", "minute", "minutes":
		return "m", 1
	case "h", "hr", "hrs", "hour", "hours":
		return "h", 1
	case "d", "day", "days":
		return "h", 24
	case "w", "week", "weeks":
		return "h", 7 * 24
	}
	return "", 0
}

// DurationText formats a duration briefly, in a form that Duration parses: 90s is 1m30s, 24h is 1d.
func DurationText(d time.Duration) string {
	switch {
	case d == 0 || d%time.Minute != 0:
		return d.String()
	case d%(24*time.Hour) == 0:
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	}
	return strings.TrimSuffix(d.String(), "0s")
}
