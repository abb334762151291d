package pinlist

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
)

// codeFence matches the lines around a list that was copied from Markdown.
var codeFence = regexp.MustCompile("^```[a-z]*$")

// queryDelimiter matches a URL whose first comma or semicolon is in its query or fragment.
var queryDelimiter = regexp.MustCompile(`^[^\t",;]+://[^\s",;]+[?#][^\s",;]*[,;][^\s"]+$`)

// readText reads a line that is not JSON.
func (r *Reader) readText() error {
	line := r.line
	raw, err := r.restOfLine()
	if err != nil {
		return err
	}
	if raw == nil {
		r.fail(line, tooLong())
		return nil
	}
	trimmed := bytes.TrimSpace(raw)
	if !bytes.ContainsFunc(trimmed, func(c rune) bool { return !strings.ContainsRune(delimiters+`" `, c) }) {
		return nil // a blank line, or a row of empty cells
	}
	if codeFence.Match(trimmed) {
		return nil
	}
	if trimmed[0] == '#' {
		return r.takeComment(line, string(raw))
	}
	if r.table == nil && r.takeReference(line, string(trimmed)) {
		return nil
	}
	if r.table != nil {
		return r.takeRow(line, string(raw))
	}
	return r.takeOtherLine(line, string(raw))
}

// takeReference handles a CID or a path with an optional comment. A path may contain commas and spaces.
func (r *Reader) takeReference(line int, text string) bool {
	if strings.IndexByte(text, '#') >= 0 {
		text, _, _ = strings.Cut(text, " #")
		text, _, _ = strings.Cut(text, "\t# ")
		text = strings.TrimSpace(text)
	}
	id, path, err := api.ParsePath(text)
	if err != nil || path != "" && strings.Contains(text, "\t") {
		return false
	}
	r.queue(Record{Line: line, Bare: true, pin: api.BulkLine{Cid: id, Path: path, Claim: api.RequestKey(text)}})
	return true
}

// takeComment skips a line that begins with #, unless it is a header with a column "#" or could be a row.
func (r *Reader) takeComment(line int, text string) error {
	if r.table == nil && strings.IndexAny(text, delimiters) == 1 && text[0] == '#' {
		_, err := r.takeHeader(line, text)
		return err
	}
	if r.table == nil && !strings.HasPrefix(text, "# ") {
		if _, isRow := r.parseNameAndCid(strings.TrimSpace(text)); isRow {
			r.warn("line %d begins with # and is skipped as a comment; if it is a row, put its name in quotes", line)
		}
	}
	if r.table != nil && r.table.reference > 0 {
		cells, _ := r.cells.split(text, r.table.delimiter, nil)
		if _, err := r.table.parseReference(cells); err == nil {
			r.fail(line, errors.New("the line begins with # and could be a comment or a row; remove it, or put its first cell in quotes"))
		}
	}
	return nil
}

// takeOtherLine handles a line that is more than a CID or a path when no header was read.
func (r *Reader) takeOtherLine(line int, raw string) error {
	text := strings.TrimSpace(raw)
	if r.takeKuboLine(line, text) || r.takeRemotePin(line, raw) || len(text) == len("sep=;") && strings.HasPrefix(text, "sep=") {
		return nil
	}
	if r.takeAddedLine(line, text) || r.takeURLWithQuery(line, text) {
		return nil
	}
	if taken, err := r.takeRowWithoutHeader(line, text); taken || err != nil {
		return err
	}
	if pin, ok := r.parseNameAndCid(text); ok {
		r.queueUnlessTitle(line, pin)
		return nil
	}
	if taken, err := r.takeHeader(line, raw); taken || err != nil {
		return err
	}
	text, _, _ = strings.Cut(text, " #")
	pin, err := parseReference(strings.TrimSpace(text))
	if err == nil {
		r.queueLine(line, text, pin)
		return nil
	}
	words := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(delimiters+`" `, c) })
	switch at := slices.IndexFunc(words, isCid); {
	case at == 0 && strings.Contains(text, " | "):
		r.fail(line, errors.New("this is the text output of cluster-ctl; list the pins with --enc json"))
	case at == 0 && len(words) > 1:
		r.fail(line, errors.New("text follows the CID; put a comma or a tab before a name, or # before a comment"))
	case at > 0:
		r.failUnlessTitle(line, errors.New("the line does not begin with its CID; a table needs a header with a column named cid"))
	default:
		r.failUnlessTitle(line, err)
	}
	return nil
}

// takeRowWithoutHeader handles a CID and an optional name, separated as in CSV.
func (r *Reader) takeRowWithoutHeader(line int, text string) (taken bool, _ error) {
	first, delimiter := text, byte(',')
	if at := strings.IndexAny(text, delimiters); at >= 0 {
		first, delimiter = text[:at], text[at]
	}
	if link, _, tabbed := strings.Cut(text, "\t"); tabbed && queryDelimiter.MatchString(link) {
		first, delimiter = link, '\t'
	}
	if quoted, ok := strings.CutPrefix(text, `"`); ok {
		var rest string
		first, rest, _ = strings.Cut(quoted, `"`)
		if at := strings.IndexAny(rest, delimiters); at >= 0 {
			delimiter = rest[at]
		}
	}
	pin, err := parseReference(strings.TrimSpace(first))
	if err != nil || pin.Path != "" && delimiter != '\t' && text[0] != '"' { // the comma may be part of the path
		return false, nil
	}
	cells, err := r.splitRow(line, text, delimiter)
	if len(cells) > 1 {
		pin.Options.Name = cells[1]
	}
	switch name := pin.Options.Name; {
	case cells == nil:
	case len(cells) > 2:
		r.fail(line, fmt.Errorf("the row has %d cells and there is no header; add one such as cid,name, or put a name that contains %q in quotes", len(cells), delimiter))
	case isCid(name) && name != cells[0]:
		r.fail(line, errors.New("the line has two CIDs; give each its own line, or add the header cid,name if the second is a name"))
	default:
		r.queueLine(line, first, pin)
	}
	return true, err
}

// takeURLWithQuery handles a line that is one URL, although its query or fragment has a delimiter.
func (r *Reader) takeURLWithQuery(line int, text string) bool {
	text, _, _ = strings.Cut(text, " #")
	if text = strings.TrimSpace(text); !queryDelimiter.MatchString(text) {
		return false
	}
	pin, err := parseReference(text)
	if err == nil {
		r.warn("a comma or semicolon in the query of a URL is read as part of it; to give a name, put a tab before it")
		r.queueLine(line, text, pin)
	}
	return err == nil
}

// parseNameAndCid parses a row of a name and a CID, in that order.
func (r *Reader) parseNameAndCid(text string) (_ api.BulkLine, ok bool) {
	for _, delimiter := range []byte(delimiters) {
		cells, _ := r.cells.split(text, delimiter, nil)
		if len(cells) != 2 || strings.Contains(cells[0], "://") {
			continue
		}
		_, notReference := parseReference(cells[0])
		if pin, err := parseReference(cells[1]); err == nil && notReference != nil {
			pin.Options.Name = cells[0]
			return pin, true
		}
	}
	return api.BulkLine{}, false
}

// queueLine queues the pin of a line that begins with first. If that has a label or markup, the line may be a title.
func (r *Reader) queueLine(line int, first string, pin api.BulkLine) {
	first = strings.TrimSpace(first)
	if _, _, err := api.ParsePath(first); err == nil || strings.HasPrefix(strings.ToLower(first), "http") {
		r.queuePin(line, pin)
	} else {
		r.queueUnlessTitle(line, pin)
	}
}

// queueUnlessTitle is like queuePin, but at the start of the input it holds the pin back, and drops it if a header follows.
func (r *Reader) queueUnlessTitle(line int, pin api.BulkLine) {
	if r.started || len(r.titles) == maxTitleLines {
		r.queuePin(line, pin)
		return
	}
	r.titles = append(r.titles, Record{Line: line, pin: pin, Err: pin.Options.Validate()})
}

// queuePin validates the options of a pin and queues it.
func (r *Reader) queuePin(line int, pin api.BulkLine) {
	r.queue(Record{Line: line, pin: pin, Err: pin.Options.Validate()})
}

func isCid(text string) bool {
	_, err := api.DecodeCid(text)
	return err == nil
}

// parseReference parses a CID, a path, or a pasted link to one.
func parseReference(text string) (api.BulkLine, error) {
	line, err := api.ParseBulkText(text, false, api.PinOptions{})
	if err == nil {
		return line, nil
	}
	literal, err := reported.Literal(text)
	if at := strings.IndexAny(text, "?#"); err != nil && at > 0 && strings.HasPrefix(text, "http") && !strings.ContainsAny(text, " \t") {
		if plain, plainErr := reported.Literal(text[:at]); plainErr == nil { // release 0.5 took a list's URL whatever its query
			literal, err = plain, nil
		}
	}
	if err != nil {
		return api.BulkLine{}, err
	}
	return api.ParseBulkText(literal, false, api.PinOptions{})
}
