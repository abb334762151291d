package admin

import (
	"bytes"
	"fmt"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/restapi"
)

// Lines holds pins as JSON lines, so that lines of an export reach the peer without being decoded.
type Lines struct {
	text    []byte
	pins    int
	encoder *restapi.PinLines
}

// NewLines returns empty Lines with the given capacity.
func NewLines(bytes int) *Lines { return &Lines{text: make([]byte, 0, bytes)} }

// Pins returns the number of pins.
func (l *Lines) Pins() int { return l.pins }

// Bytes returns the encoded size.
func (l *Lines) Bytes() int { return len(l.text) }

// Add appends a pin.
func (l *Lines) Add(pin api.Pin) error {
	if l.encoder == nil {
		l.encoder = restapi.NewPinLines()
	}
	text, err := l.encoder.Append(l.text, pin)
	if err != nil {
		return fmt.Errorf("encode pin %s: %w", pin.Cid, err)
	}
	l.text, l.pins = text, l.pins+1
	return nil
}

// AddText appends a pin that is already encoded on one line.
func (l *Lines) AddText(text []byte) {
	l.text, l.pins = append(append(l.text, text...), '\n'), l.pins+1
}

// Only returns the pins with the given CIDs.
func (l *Lines) Only(cids map[api.Cid]bool) (*Lines, error) {
	some := &Lines{}
	for pin, err := range l.All() {
		if err != nil {
			return nil, err
		}
		if !cids[pin.Cid] {
			continue
		}
		if err := some.Add(pin); err != nil {
			return nil, err
		}
	}
	return some, nil
}

// All yields the decoded pins, ending at the first error.
func (l *Lines) All() iter.Seq2[api.Pin, error] { return readPins(bytes.NewReader(l.text)) }
