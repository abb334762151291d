package main

import (
	"fmt"
	"regexp"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// The unit m means months in restic and borg. Only after hours or before seconds does it clearly mean minutes.
var (
	unitM        = regexp.MustCompile(`([\d.,]+)[\s\pZ]*m(\PL|$)`)
	clearMinutes = regexp.MustCompile(`(?i)h\pL*\PL+m|m\PL+s`)
)

const (
	longestMonth = 31 * 24 * time.Hour
	// maxMonthsWithin keeps a large number of months from overflowing.
	maxMonthsWithin = 36500 * 24 * time.Hour
)

func hasAmbiguousM(text string) bool {
	return unitM.MatchString(text) && !clearMinutes.MatchString(text)
}

// parseKeepWithin takes an ambiguous m for months, because that keeps more snapshots.
func parseKeepWithin(text string) (time.Duration, error) {
	within, err := syntax.Duration(text)
	if err != nil || within < 0 {
		return 0, usagef("--keep-within must be a positive duration such as 48h or 30d, not %q; write months and years as days", text)
	}
	if !hasAmbiguousM(text) {
		return within, nil
	}
	total := within.Minutes()
	for _, term := range unitM.FindAllStringSubmatch(text, -1) {
		count, _ := syntax.Duration(term[1] + "m") // it has been parsed as a part of text
		total += count.Minutes() * (longestMonth.Minutes() - 1)
	}
	return max(within, time.Duration(min(total, maxMonthsWithin.Minutes()))*time.Minute), nil
}

// warnOfRetention says where the flags that gave keep may not mean what a user in the zone of now expects.
func (p *program) warnOfRetention(c *cli.Context, keep api.BackupRetention, now time.Time) {
	if text := c.String("keep-within"); hasAmbiguousM(text) {
		p.warn(fmt.Sprintf("--keep-within: the m in %q can mean months or minutes, and was read as months (%s), which keeps more; "+
			"write minutes as in 90min, and months as days", text, syntax.DurationText(keep.Within)))
	}
	if _, offset := now.Zone(); offset != 0 && max(keep.Daily, keep.Weekly, keep.Monthly) > 0 {
		p.warn(fmt.Sprintf("--keep-daily, --keep-weekly and --keep-monthly count in UTC, where a day begins at %s of this machine's time",
			now.Truncate(24*time.Hour).Format("15:04")))
	}
}
