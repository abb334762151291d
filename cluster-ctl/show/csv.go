package show

import (
	"encoding/csv"
	"fmt"
	"io"
	"iter"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Field is a column of CSV output. Scripts rely on the names and the order, so add new fields at the end.
type Field[T any] struct {
	Name  string         // in lower case, with underscores, as in JSON
	Value func(T) string // unescaped; sizes in bytes, times in RFC 3339, "" if unknown
}

// writeCSV writes a header and one record per item. If the listing fails before its first item, it
// writes nothing. With live, each record is written at once.
func writeCSV[T any](w io.Writer, items iter.Seq2[T, error], fields []Field[T], live bool) error {
	out, record := csv.NewWriter(w), make([]string, len(fields))
	for i, f := range fields {
		record[i] = f.Name
	}
	_ = out.Write(record) // buffered; out.Error reports a failure
	written := false
	for item, err := range items {
		if err != nil {
			if written {
				out.Flush()
			}
			return err
		}
		for i, f := range fields {
			record[i] = syntax.EscapeCell(f.Value(item))
		}
		if written = true; out.Write(record) != nil {
			break
		}
		if live {
			out.Flush()
		}
	}
	out.Flush()
	if err := out.Error(); err != nil {
		return fmt.Errorf("write result: %w", err)
	}
	return nil
}

// Number formats an integer for CSV.
func Number[N ~int | ~int64 | ~uint32 | ~uint64](n N) string { return fmt.Sprintf("%d", n) }

// Timestamp formats a time for CSV: in RFC 3339 and UTC, or "" for the zero time.
func Timestamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return utc(t)
}

// numberIf formats n. It returns "" for a zero that only means that the value is unknown or does not apply.
func numberIf(applies bool, n uint64) string {
	if !applies && n == 0 {
		return ""
	}
	return Number(n)
}
