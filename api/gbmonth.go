package api

import (
	"slices"
	"strconv"
)

// ByteHoursPerGBMonth defines the GB-month: 10^9 bytes stored for 730 hours, a twelfth of 365 days.
const ByteHoursPerGBMonth = 1_000_000_000 * 730

// WithGBMonths returns the report with its GB-months, and those of its days, computed from the byte-hours.
func (r UsageReport) WithGBMonths() UsageReport {
	r.Days = slices.Clone(r.Days)
	var byteHours float64 // the sum can exceed 64 bits
	for i, day := range r.Days {
		r.Days[i].GBMonths = float64(day.ByteHours) / ByteHoursPerGBMonth
		byteHours += float64(day.ByteHours)
	}
	r.GBMonths = byteHours / ByteHoursPerGBMonth
	return r
}

// FormatGBMonths formats GB-months with six decimals, the last of which is a kilobyte for a month.
func FormatGBMonths(gbMonths float64) string { return strconv.FormatFloat(gbMonths, 'f', 6, 64) }
