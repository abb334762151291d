package pinlist

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// Accepted column names, normalized by columnKey, in groups of decreasing preference. A table uses
// the first group that it has a column of.
var (
	referenceColumns = [][]string{
		{"cid", "cids", "contentid", "contentidentifier", "ipfscid", "rootcid", "pincid", "ipfspinhash", "ipfshash"},
		{"cidv1"}, {"cidv0"}, {"hash"}, {"ipfspath"}, {"path"}, {"url", "gatewayurl", "link"}, {"root"},
	}
	nameColumns = [][]string{{"name", "pinname"}, {"filename"}, {"title"}, {"label"}}
)

// table describes a CSV or TSV table: its delimiter, and what each column of its header means.
type table struct {
	delimiter byte
	header    []string
	reference int // the column of the CID or path
	kind      int // the column "type"; -1: none
	namespace int // the column "namespace"; -1: none
	options   []optionColumn
	refusal   error // of a column; it waits for the first row, because the header may be only a title
}

// optionColumn is a column that sets an option of the pin.
type optionColumn struct {
	index int
	param *api.Param
	key   string // the KEY of a meta-KEY parameter; "" for a column with all metadata
}

// columnKey normalizes a column name: it keeps only letters and digits, in lower case.
func columnKey(name string) string {
	return strings.Map(func(r rune) rune {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) {
			return -1
		}
		return unicode.ToLower(r)
	}, name)
}

// findColumns returns the columns of the first group of names that has any.
func findColumns(header []string, groups [][]string) (found []int) {
	for _, names := range groups {
		for i, name := range header {
			if slices.Contains(names, columnKey(name)) {
				found = append(found, i)
			}
		}
		if found != nil {
			break
		}
	}
	return found
}

// takeHeader begins a table if the line has a column of CIDs and no pin came before it.
func (r *Reader) takeHeader(line int, text string) (taken bool, _ error) {
	if r.started {
		return false, nil
	}
	var t table
	var references []int
	for _, delimiter := range []byte(delimiters) {
		header, _ := r.cells.split(text, delimiter, nil)
		found := findColumns(header, referenceColumns)
		if found != nil && (len(header) > len(t.header) || len(header) == len(t.header) && strings.IndexByte(text, delimiter) >= 0) {
			t.delimiter, t.header, references = delimiter, header, found
		}
	}
	if references == nil {
		return false, nil
	}
	t.reference = references[0]
	ignored, err := t.mapColumns()
	if len(references) > 1 {
		err = fmt.Errorf("both %q and %q could be the column of CIDs; rename one", t.header[references[0]], t.header[references[1]])
	}
	if err != nil {
		return true, api.Errorf(api.CodeInvalid, "line %d: %w", line, err)
	}
	if len(r.titles) > 0 {
		r.warn("the lines above the header in line %d are skipped", line)
	}
	if at := slices.IndexFunc(ignored, isStatus); at >= 0 {
		r.warn("the column %.100q is only used to skip unpinned entries", ignored[at])
		ignored = slices.Delete(ignored, at, at+1)
	}
	if t.isOwnListing() {
		ignored = slices.DeleteFunc(ignored, func(name string) bool { return slices.Contains(assignedColumns, name) })
	}
	if err := r.refuseUnknown("column", ignored); err != nil {
		t.refusal = api.Errorf(api.CodeInvalid, "line %d: %w", line, err)
	} else if len(ignored) > 0 {
		r.warn("these columns are ignored: %.300q", strings.Join(ignored, ", "))
	}
	r.titles, r.table = nil, nil
	if len(t.header) > 1 { // a header with one column is just the heading of a plain list
		r.table = &t
	}
	return true, nil
}

// mapColumns finds the option of each column, and returns the names of columns that have none.
func (t *table) mapColumns() (ignored []string, _ error) {
	t.kind = slices.IndexFunc(t.header, func(name string) bool { return columnKey(name) == "type" })
	t.namespace = slices.IndexFunc(t.header, func(name string) bool { return columnKey(name) == "namespace" })
	names := findColumns(t.header, nameColumns)
	for i, name := range t.header {
		column := optionColumn{index: i}
		prefix, key, _ := strings.Cut(strings.Replace(name, "metadata.", "meta-", 1), "-")
		switch {
		case i == t.reference || i == t.kind || i == t.namespace || name == "" || name == keyUnpinned:
			continue
		case prefix == "meta" && key != "":
			column.param, column.key = findParam("metakey"), key
		case slices.Contains(names, i):
			column.param = findParam("name")
		default:
			column.param = findParam(cmp.Or(synonyms[columnKey(name)], columnKey(name)))
		}
		if column.param == nil {
			ignored = append(ignored, name)
			continue
		}
		if slices.ContainsFunc(t.options, func(c optionColumn) bool { return c.param == column.param && c.key == column.key }) {
			return nil, fmt.Errorf("the column %q sets the same pin option as an earlier column; remove or rename one", name)
		}
		t.options = append(t.options, column)
	}
	return ignored, nil
}

// findParam finds an option by its REST parameter or its JSON key.
func findParam(key string) *api.Param {
	for _, option := range api.Options {
		if i := slices.IndexFunc(option.Params, func(p api.Param) bool { return columnKey(p.Name) == key }); i >= 0 {
			return &option.Params[i]
		}
		if columnKey(option.Key) == key {
			return &option.Params[0]
		}
	}
	return nil
}

// takeRow handles a line below a header.
func (r *Reader) takeRow(line int, text string) error {
	t := r.table
	cells, err := r.splitRow(line, text, t.delimiter)
	if cells == nil || slices.Equal(cells, t.header) { // concatenated files repeat the header
		return err
	}
	pin, err := t.parseReference(cells)
	if err != nil {
		taken, fatal := r.takeHeader(line, text) // this may be the real header, if the previous one was only a title
		if !taken {
			r.failUnlessTitle(line, err)
		}
		return fatal
	}
	if t.refusal != nil {
		return t.refusal
	}
	if len(cells) > len(t.header) {
		r.fail(line, fmt.Errorf("the row has %d cells and the header has %d; name every column, and put a cell that contains %q in quotes", len(cells), len(t.header), t.delimiter))
		return nil
	}
	for i, value := range cells {
		if r.skipUnpinned(t.header[i], value) {
			return nil
		}
	}
	if err := r.checkNamespace(cell(cells, t.namespace)); err != nil {
		r.fail(line, err)
		return nil
	}
	kind := strings.ToLower(cell(cells, t.kind))
	if kind == "indirect" {
		r.skipIndirect()
		return nil
	}
	if kind == string(api.ModeDirect) || kind == string(api.ModeRecursive) {
		pin.Options.Mode = api.PinMode(kind)
	}
	for _, column := range t.options {
		if err := column.read(&pin.Options, syntax.UnescapeCell(cell(cells, column.index)), r.options.Now); err != nil {
			r.queue(Record{Line: line, pin: pin, Err: api.Errorf(api.CodeInvalid, "column %q: %w", t.header[column.index], err)})
			return nil
		}
	}
	r.queuePin(line, pin)
	return nil
}

func (t *table) parseReference(cells []string) (api.BulkLine, error) {
	text := cell(cells, t.reference)
	if text == "" {
		return api.BulkLine{}, errors.New("the row has no CID")
	}
	return parseReference(text)
}

// cell returns the cell at index, or "" if the row has no such column.
func cell(cells []string, index int) string {
	if index < 0 || index >= len(cells) {
		return ""
	}
	return cells[index]
}

// read sets the option unless the cell is empty.
func (c optionColumn) read(options *api.PinOptions, text string, now time.Time) error {
	if c.param.Kind == api.Switch || c.param.Name == "mode" || c.param.Name == "priority" {
		text = strings.ToLower(text)
	}
	if text == "" || c.param.Kind == api.Switch && (text == "false" || text == "0") {
		return nil
	}
	if c.param.Keyed() && c.key == "" {
		return readMetadata(options, text)
	}
	if c.param.Kind == api.Time {
		now = time.Time{} // accept a time in the past; as for JSON, the caller handles expired pins
	}
	return c.param.Read(options, api.Given{Text: text, Key: c.key, Now: now})
}
