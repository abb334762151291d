package importer

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// recordMark begins a line that holds a backup.Record instead of a plain pin. It makes the line
// invalid JSON, so that a release without namespaces cannot take it for a pin.
const recordMark = '@'

// Lines is a batch of exported records, held as JSON lines so that ordinary pins reach the peer
// without being decoded.
type Lines struct {
	text    []byte
	pins    int
	encoder *restapi.PinLines
}

// NewLines returns an empty batch with room for the given number of bytes.
func NewLines(bytes int) *Lines { return &Lines{text: make([]byte, 0, bytes)} }

// LinesOf returns the batch that Text encoded. Its Pins is 0.
func LinesOf(text []byte) *Lines { return &Lines{text: text} }

// Text returns the encoded batch.
func (l *Lines) Text() []byte { return l.text }

// Pins returns the number of records in the batch, including those that are not pins.
func (l *Lines) Pins() int { return l.pins }

// Bytes returns the encoded size.
func (l *Lines) Bytes() int { return len(l.text) }

// Add appends a pin of the default namespace that has no claim records.
func (l *Lines) Add(pin api.Pin) error { return l.AddRecord(backup.Record{Pin: pin}) }

// AddRecord appends a record. For Import and Remove it may have at most one claim.
func (l *Lines) AddRecord(record backup.Record) error {
	if l.encoder == nil {
		l.encoder = restapi.NewPinLines()
	}
	text, err := AppendRecord(l.text, l.encoder, record)
	if err != nil {
		return fmt.Errorf("encode pin %s: %w", record.Pin.Cid, err)
	}
	l.text, l.pins = text, l.pins+1
	return nil
}

// AppendRecord appends the line of a record, which ReadRecords decodes.
func AppendRecord(to []byte, pins *restapi.PinLines, record backup.Record) ([]byte, error) {
	if pin := &record.Pin; !record.IsPin() || len(record.Claims) > 0 {
		*pin = api.Pin{Cid: pin.Cid, Allocations: pin.Allocations, Sharding: pin.Sharding}
	} else if pin.Sharding == nil && !pin.IsShard() {
		return pins.Append(to, record.Pin)
	}
	text, err := json.Marshal(record)
	return append(append(append(to, recordMark), text...), '\n'), err
}

func decodeRecord(line []byte, pins *api.PinReader, record *backup.Record) error {
	*record = backup.Record{}
	if text, marked := bytes.CutPrefix(line, []byte{recordMark}); marked {
		return json.Unmarshal(text, record)
	}
	return pins.Read(line, &record.Pin)
}

// AddText appends a pin that is already encoded on one line.
func (l *Lines) AddText(text []byte) {
	l.text, l.pins = append(append(l.text, text...), '\n'), l.pins+1
}

// Only returns a new batch with just the records that failed names.
func (l *Lines) Only(failed []ImportFailure) (*Lines, error) {
	wanted := map[ImportFailure]bool{}
	for _, failure := range failed {
		failure.Error = nil
		wanted[failure] = true
	}
	some := &Lines{}
	for record, err := range l.All() {
		if err != nil {
			return nil, err
		}
		if !wanted[FailureOf(record)] {
			continue
		}
		if err := some.AddRecord(record); err != nil {
			return nil, err
		}
	}
	return some, nil
}

// All yields the decoded records, ending at the first error.
func (l *Lines) All() iter.Seq2[backup.Record, error] { return ReadRecords(bytes.NewReader(l.text)) }

// Line is a record with its text, which AddText takes.
type Line struct {
	Record backup.Record
	Text   []byte
}

// Split is like All, and also yields the text of each record.
func (l *Lines) Split() iter.Seq2[Line, error] {
	return func(yield func(Line, error) bool) {
		var reader api.PinReader
		var line Line
		for text := range bytes.Lines(l.text) {
			line.Text = bytes.TrimSpace(text)
			if err := decodeRecord(line.Text, &reader, &line.Record); !yield(line, err) || err != nil {
				return
			}
		}
	}
}

// ReadRecords yields one record per line until EOF or an error.
func ReadRecords(body io.Reader) iter.Seq2[backup.Record, error] {
	return func(yield func(backup.Record, error) bool) {
		in := bufio.NewReaderSize(body, 64<<10)
		var reader api.PinReader
		var record backup.Record // declared once, because decoding moves it to the heap
		for {
			line, err := in.ReadSlice('\n')
			if errors.Is(err, bufio.ErrBufferFull) {
				var rest []byte
				line = bytes.Clone(line)
				rest, err = in.ReadBytes('\n')
				line = append(line, rest...)
			}
			if line = bytes.TrimSpace(line); len(line) == 0 && err == nil {
				continue
			} else if len(line) == 0 && errors.Is(err, io.EOF) {
				return
			}
			if err == nil || errors.Is(err, io.EOF) {
				err = decodeRecord(line, &reader, &record)
			}
			if !yield(record, err) || err != nil {
				return
			}
		}
	}
}
