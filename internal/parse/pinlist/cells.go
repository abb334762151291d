package pinlist

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"
)

// delimiters can separate the cells of a row.
const delimiters = "\t;,"

// cellSplitter splits one row at a time with encoding/csv, so that the size of a row is limited.
type cellSplitter struct {
	in   *bufio.Reader
	text []byte // the lines of the row so far
	read int
	more func() ([]byte, error)
}

// split returns the trimmed cells of the row that begins with first, without empty cells at
// the end. It calls more, if that is not nil, for the next line of a quoted cell.
func (c *cellSplitter) split(first string, delimiter byte, more func() ([]byte, error)) ([]string, error) {
	c.text, c.more = append(append(c.text[:0], strings.TrimRight(first, " ")...), '\n'), more
	cells, err := c.parse(delimiter, false)
	if errors.Is(err, csv.ErrBareQuote) { // as in 5" disk
		c.more = nil
		cells, err = c.parse(delimiter, true)
	}
	if err != nil {
		return nil, err
	}
	for i := range cells {
		cells[i] = strings.TrimSpace(cells[i])
	}
	for len(cells) > 1 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	return cells, nil
}

func (c *cellSplitter) parse(delimiter byte, lazyQuotes bool) ([]string, error) {
	if c.read = 0; c.in == nil {
		c.in = bufio.NewReader(c)
	}
	c.in.Reset(c)
	row := csv.NewReader(c.in)
	row.Comma, row.LazyQuotes, row.TrimLeadingSpace = rune(delimiter), lazyQuotes, delimiter != '\t'
	return row.Read()
}

// Read passes on one line at a time, so that no line of the next row is consumed.
func (c *cellSplitter) Read(p []byte) (int, error) {
	if c.read == len(c.text) {
		if c.more == nil || len(c.text) > maxEntry {
			return 0, io.EOF
		}
		line, err := c.more()
		if err != nil {
			return 0, err
		}
		c.text = append(append(c.text, line...), '\n')
	}
	n := copy(p, c.text[c.read:])
	c.read += n
	return n, nil
}

// splitRow splits a row that may continue in further lines. If the row is invalid it queues an
// error and returns no cells. The returned error ends the input.
func (r *Reader) splitRow(line int, text string, delimiter byte) ([]string, error) {
	var readErr, lineErr error
	cells, err := r.cells.split(text, delimiter, func() (next []byte, _ error) {
		if next, readErr = r.restOfLine(); readErr != nil {
			return nil, readErr
		}
		if next == nil {
			lineErr = tooLong()
		}
		return next, lineErr
	})
	switch {
	case readErr != nil && !errors.Is(readErr, io.EOF):
		return nil, readErr
	case err == nil:
		return cells, nil
	case lineErr == nil:
		err = errors.New(`a quoted cell does not end properly; write a quote inside it as ""`)
	}
	if last := r.Lines(); last > line {
		err = fmt.Errorf("%w; the lines up to %d were read as part of the cell", err, last)
	}
	r.fail(line, err)
	return nil, nil
}
