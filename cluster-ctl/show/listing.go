package show

import (
	"errors"
	"io"
	"iter"
)

// Listing describes how a list is printed in each output format but JSON.
type Listing[T any] struct {
	Text    func(io.Writer, T) // for a pipe or file; scripts parse it, so it never changes
	Columns []Column[T]        // for a terminal; without columns, Text is wrapped instead
	Notes   func(T) []string   // optional lines below a row on a terminal; wrapped, never cut off
	Empty   string             // optional line for a terminal if there are no items
	Fields  []Field[T]         // for CSV
	Live    bool               // the items arrive over time, so each is printed at once
}

// tableBatch is the number of rows that are measured before a table is printed. It bounds memory.
const tableBatch = 500

// List streams items in the screen's format. It stops at the first error.
func List[T any](s *Screen, items iter.Seq2[T, error], l Listing[T]) error {
	if s.CSV {
		return writeCSV(s.Out, items, l.Fields, l.Live)
	}
	if s.Width() == 0 {
		return All(s, items, l.Text)
	}
	empty := true
	noted := func(yield func(T, error) bool) {
		for item, err := range items {
			if empty = false; !yield(item, err) {
				return
			}
		}
	}
	var err error
	if len(l.Columns) == 0 {
		err = All(s, noted, l.Text)
	} else {
		err = writeTable(s, noted, l)
	}
	if empty && l.Empty != "" {
		_, err = io.WriteString(s.Out, Wrap(l.Empty, s.Width())+"\n")
	}
	return err
}

func writeTable[T any](s *Screen, items iter.Seq2[T, error], l Listing[T]) error {
	t := table[T]{columns: l.Columns, notes: l.Notes, width: s.Width()}
	var rows []T
	for item, err := range items {
		if err != nil {
			return errors.Join(err, t.write(s.Out, rows, false))
		}
		if rows = append(rows, item); l.Live || len(rows) == tableBatch {
			if err := t.write(s.Out, rows, true); err != nil {
				return err
			}
			rows = rows[:0]
		}
	}
	return t.write(s.Out, rows, false)
}

// Slice is like List for items that were fetched together. In JSON they are one array.
func Slice[T any](s *Screen, items []T, l Listing[T]) error {
	if s.JSON {
		return JSON(s.Out, items)
	}
	return List(s, Values(items...), l)
}

// Values returns a listing of items that cannot fail.
func Values[T any](items ...T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, item := range items {
			if !yield(item, nil) {
				return
			}
		}
	}
}
