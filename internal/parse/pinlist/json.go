package pinlist

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// JSON keys that mark the first and the last pin of an export, so that a truncated file is detected.
const (
	KeyExportBegins = "export_begins" // its value is true
	KeyExportEnds   = "export_ends"   // its value is the number of pins in the export
)

// ErrIncomplete is wrapped by the error of a record that reports missing lines of an export.
// Such a record is not an entry of the list.
var ErrIncomplete = errors.New("the file is truncated or lines were removed; use --part if that is intended")

// readValue returns the next JSON value, or nil if it queued an error for it.
func (r *Reader) readValue() ([]byte, error) {
	line := r.line
	text, err := r.value()
	if err != nil {
		return nil, err
	}
	if text == nil {
		r.countExported(line, nil)
		r.fail(line, tooLong())
	}
	return text, nil
}

func (r *Reader) readObject() error {
	if n := r.lookingAt("{", `"Keys"`, ":", "{"); n > 0 {
		r.inKeys = true
		return r.discard(n)
	}
	if r.lookingAt("{{") > 0 { // as Jira marks code
		return r.readText()
	}
	line := r.line
	text, err := r.readValue()
	if text == nil {
		return err
	}
	if !r.takeOtherObject(line, text) {
		r.takeEntry(line, text, false)
	}
	return nil
}

// takeEntry queues the object of one pin.
func (r *Reader) takeEntry(line int, text []byte, inPage bool) {
	r.countExported(line, text)
	if bytes.Contains(text, []byte(`npinned"`)) || bytes.Contains(text, []byte(`UNPINNED"`)) {
		fields := objectOf(text)
		if slices.ContainsFunc(slices.Sorted(maps.Keys(fields)), func(key string) bool { return r.skipUnpinned(key, cellOf(fields[key])) }) {
			return
		}
	}
	r.queue(Record{Line: line, JSON: text, from: r, inPage: inPage})
}

// takeOtherObject handles an object that is not one of our pins: the last line of a REST
// listing, a line of 'ipfs pin ls --stream --enc=json', or a page of a pinning service.
func (r *Reader) takeOtherObject(line int, text []byte) bool {
	switch first := bytes.TrimSpace(text[1:]); {
	case bytes.HasPrefix(first, []byte(`"end"`)), bytes.HasPrefix(first, []byte(`"error"`)):
		var mark struct {
			End   bool
			Cid   json.RawMessage
			Error *struct{ Message string }
		}
		if json.Unmarshal(text, &mark) != nil || !mark.End || mark.Cid != nil {
			return false
		}
		if mark.Error != nil {
			r.fail(line, fmt.Errorf("the listing is incomplete, because the peer failed: %s", mark.Error.Message))
		}
		return true
	case bytes.HasPrefix(first, []byte(`"Cid"`)), bytes.HasPrefix(first, []byte(`"Name"`)), bytes.HasPrefix(first, []byte(`"Type"`)):
		var pin kuboPin
		return json.Unmarshal(text, &pin) == nil && r.takeKuboPin(line, pin)
	case bytes.Contains(text, []byte(keyCids+`"`)) && r.takeCids(line, text):
		return true
	case mayBePage(first):
		return r.takePage(line, text)
	}
	return false
}

// readArrayString reads a CID or a path in a JSON array.
func (r *Reader) readArrayString() error {
	line := r.line
	quoted, err := r.readValue()
	if quoted == nil {
		return err
	}
	r.takeString(line, quoted)
	return nil
}

// takeString queues the CID or path in a JSON string.
func (r *Reader) takeString(line int, quoted []byte) {
	var text string
	var pin api.BulkLine
	err := json.Unmarshal(quoted, &text)
	if err == nil {
		pin, err = parseReference(text)
	}
	r.queue(Record{Line: line, pin: pin, Err: invalid(err)})
}

// countExported counts an object towards the current export, and checks the count at the export's
// end marker. Several exports may be concatenated.
func (r *Reader) countExported(line int, text []byte) {
	var marks map[string]json.RawMessage
	if bytes.Contains(text, []byte("xport_")) { // omit the leading e: x is a rarer first byte, which makes the search fast
		_ = json.Unmarshal(text, &marks) // the caller reports invalid JSON
	}
	if _, ok := marks[KeyExportBegins]; ok {
		r.endExport(line)
		r.exported = 1
	} else if r.exported > 0 {
		r.exported++
	}
	if stated, ok := marks[KeyExportEnds]; ok && r.exported > 0 {
		var pins syntax.JSONInteger
		if json.Unmarshal(stated, &pins) != nil || int(pins) != r.exported {
			r.incomplete(line, fmt.Sprintf("the export had %s pins when it was written, but has %d now", stated, r.exported))
		}
		r.exported = 0
	}
}

// endExport queues an error if an export has begun and its end marker has not been read.
func (r *Reader) endExport(line int) {
	if r.exported > 0 {
		r.incomplete(line, "the export has no end marker")
	}
}

func (r *Reader) incomplete(line int, cause string) {
	if !r.options.Part {
		r.fail(line, fmt.Errorf("%s: %w", cause, ErrIncomplete))
	}
}
