package show

import (
	"cmp"
	"io"
	"slices"
	"strings"
)

// Fit says what happens to a column when a table is wider than the terminal.
type Fit int

// A table that is too wide first moves its OwnLine columns, then narrows its Wrapped columns, and then
// omits Optional columns from the right.
const (
	Fixed    Fit = iota // always shown in full
	Wrapped             // continues on further lines of its cell: names and other free text
	OwnLine             // moves to a line below the row and is never split: CIDs
	Optional            // omitted
)

// Column is a column of a table on a terminal.
type Column[T any] struct {
	Name  string
	Cell  func(T) string // the table escapes unprintable characters, and shows "" as "-"
	Fit   Fit
	Right bool // align to the right
	Width int  // least width; set it in live listings, whose later rows cannot be measured
}

const (
	gap          = "  " // between columns
	noteIndent   = "  "
	minWrapWidth = 16 // Optional columns are omitted before a Wrapped column gets narrower than this
)

// table writes rows in aligned columns that fit a terminal.
type table[T any] struct {
	columns []Column[T]
	notes   func(T) []string
	width   int    // of the terminal
	indent  string // before every line
	bare    bool   // no header

	needed []int // width of the widest cell so far, by column
	widths []int // current layout; 0 for a column that is not in the row
}

// write writes rows. If more rows may follow, Wrapped columns get the spare width. The header is
// repeated if later rows need another layout.
func (t *table[T]) write(w io.Writer, rows []T, more bool) error {
	if len(rows) == 0 {
		return nil
	}
	texts, outgrown := t.measure(rows)
	var out strings.Builder
	if outgrown {
		t.layOut(more)
		if !t.bare {
			t.writeHeader(&out)
		}
	}
	for i, row := range rows {
		t.writeRow(&out, texts[i])
		for j, c := range t.columns {
			if c.Fit == OwnLine && t.widths[j] == 0 && texts[i][j] != "-" {
				out.WriteString(t.indent + noteIndent + texts[i][j] + "\n")
			}
		}
		if t.notes == nil {
			continue
		}
		for _, note := range t.notes(row) {
			if note != "" {
				out.WriteString(Wrap(t.indent+noteIndent+Sentence(note), t.width) + "\n")
			}
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// measure returns the cells of the rows, and whether they need a new layout.
func (t *table[T]) measure(rows []T) (texts [][]string, outgrown bool) {
	if t.needed == nil {
		outgrown = true
		for _, c := range t.columns {
			t.needed = append(t.needed, max(c.Width, cells(c.Name), 1))
		}
	}
	for _, row := range rows {
		line := make([]string, len(t.columns))
		for i, c := range t.columns {
			line[i] = cmp.Or(Sentence(c.Cell(row)), "-")
			t.needed[i] = max(t.needed[i], cells(line[i]))
			outgrown = outgrown || c.Fit != Wrapped && t.widths[i] > 0 && t.needed[i] > t.widths[i]
		}
		texts = append(texts, line)
	}
	return texts, outgrown
}

// layOut chooses the width of each column.
func (t *table[T]) layOut(more bool) {
	t.widths = slices.Clone(t.needed)
	for i, c := range t.columns {
		if c.Fit == Wrapped {
			t.widths[i] = min(t.needed[i], max(minWrapWidth, c.Width))
		}
	}
	for _, fit := range []Fit{OwnLine, Optional} {
		for i, c := range slices.Backward(t.columns) {
			if c.Fit == fit && t.spare() < 0 {
				t.widths[i] = 0
			}
		}
	}
	t.resizeWrapped(-1, func(i int) bool { return t.spare() < 0 && t.widths[i] > max(cells(t.columns[i].Name), 4) })
	t.resizeWrapped(1, func(i int) bool { return t.spare() > 0 && t.widths[i] < t.needed[i] })
	t.resizeWrapped(1, func(i int) bool { return t.spare() > 0 && more && t.widths[i] < 3*minWrapWidth })
}

// resizeWrapped changes the Wrapped columns by step, in turn, as long as allowed permits.
func (t *table[T]) resizeWrapped(step int, allowed func(column int) bool) {
	for changed := true; changed; {
		changed = false
		for i, c := range t.columns {
			if c.Fit == Wrapped && allowed(i) {
				t.widths[i] += step
				changed = true
			}
		}
	}
}

// spare returns the number of unused terminal columns; negative if the table is too wide.
func (t *table[T]) spare() int {
	spare := t.width - len(t.indent) + len(gap)
	for _, width := range t.widths {
		if width > 0 {
			spare -= width + len(gap)
		}
	}
	return spare
}

func (t *table[T]) writeHeader(out *strings.Builder) {
	var names []string
	for _, c := range t.columns {
		names = append(names, c.Name)
	}
	t.writeRow(out, names)
}

func (t *table[T]) writeRow(out *strings.Builder, texts []string) {
	parts, height := make([][]string, len(texts)), 1
	for i, text := range texts {
		if parts[i] = []string{text}; t.columns[i].Fit == Wrapped {
			parts[i] = breakCell(text, t.widths[i])
		}
		height = max(height, len(parts[i]))
	}
	for y := range height {
		line := t.indent
		for i, c := range t.columns {
			if t.widths[i] == 0 {
				continue
			}
			text := ""
			if y < len(parts[i]) {
				text = parts[i][y]
			}
			padding := strings.Repeat(" ", max(t.widths[i]-cells(text), 0))
			if c.Right {
				line += padding + text + gap
			} else {
				line += text + padding + gap
			}
		}
		out.WriteString(strings.TrimRight(line, " ") + "\n")
	}
}
