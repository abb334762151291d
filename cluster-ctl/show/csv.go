package show

import (
	"encoding/csv"
	"fmt"
	"io"
	"iter"
	"strconv"
	"strings"
	"time"
	"unicode"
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
			record[i] = csvCell(f.Value(item))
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

// csvCell escapes the characters that control a terminal, except newlines and tabs. It puts an apostrophe
// before text that a spreadsheet would evaluate as a formula.
func csvCell(s string) string {
	var safe strings.Builder
	for _, r := range s {
		if r != '\n' && r != '\t' && (unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)) {
			safe.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			safe.WriteRune(r)
		}
	}
	s = safe.String()
	negativeNumber := len(s) > 1 && s[0] == '-' && strings.Trim(s[1:], "0123456789.") == ""
	if !negativeNumber && strings.IndexAny(strings.TrimLeftFunc(s, unicode.IsSpace), "=+-@＝＋－＠") == 0 || strings.HasPrefix(s, "\t") {
		return "'" + s
	}
	return s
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
