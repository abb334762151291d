package api

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"time"
)

// WriteUsageCSV writes the columns namespace, day and byte_hours, with a row for each day of each
// report. It stops at the first error. It accepts only valid names and dates, so no cell needs quotes
// and a spreadsheet cannot take one for a formula.
func WriteUsageCSV(w io.Writer, reports iter.Seq2[UsageReport, error]) error {
	return writeUsageCSV(w, reports, "byte_hours", func(_ string, day DailyUsage) string { return fmt.Sprint(day.ByteHours) })
}

// WriteGBMonthsCSV is like WriteUsageCSV, and adds the column gb_months.
func WriteGBMonthsCSV(w io.Writer, reports iter.Seq2[UsageReport, error]) error {
	return writeUsageCSV(w, reports, "byte_hours,gb_months", gbMonthsCells)
}

func gbMonthsCells(_ string, day DailyUsage) string {
	return fmt.Sprintf("%d,%s", day.ByteHours, FormatGBMonths(day.GBMonths))
}

func writeUsageCSV(w io.Writer, reports iter.Seq2[UsageReport, error], columns string, cells func(namespace string, day DailyUsage) string) error {
	out := bufio.NewWriter(w)
	fmt.Fprintln(out, "namespace,day,"+columns)
	for report, err := range reports {
		if err != nil {
			return err
		}
		if report.Namespace != Unattributed && ValidateNamespace(report.Namespace) != nil {
			return Errorf(CodeInternal, "a usage report has the invalid namespace %s", quoteShort(report.Namespace))
		}
		for _, day := range report.WithGBMonths().Days {
			if _, err := time.Parse(time.DateOnly, day.Day); err != nil {
				return Errorf(CodeInternal, "the usage report of %s has the invalid date %s", report.Namespace, quoteShort(day.Day))
			}
			fmt.Fprintf(out, "%s,%s,%s\n", report.Namespace, day.Day, cells(report.Namespace, day))
		}
	}
	return out.Flush() // also reports the errors of earlier writes
}
