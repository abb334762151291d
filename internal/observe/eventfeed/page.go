package eventfeed

import (
	"encoding/json"
	"fmt"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

// page holds the events after one cursor, up to another. Subscribers share it.
type page struct {
	after, last api.EventID
	events      []api.Event

	encoded sync.Once // the first subscriber that selects an event encodes all
	text    []byte    // the events in the format of server-sent events
	offsets []int     // event i is text[offsets[i]:offsets[i+1]]
	err     error
}

func readPage(log Log, after api.EventID, filter api.EventFilter) (*page, error) {
	events, last, err := log.Events(after, filter, pageEvents)
	return &page{after: after, last: last, events: events}, err
}

func (p *page) encode() {
	p.offsets = make([]int, len(p.events)+1)
	for i := range p.events {
		event := &p.events[i]
		data, err := json.Marshal(event) // escapes line breaks, so a name cannot end the message
		if err != nil {
			p.err = fmt.Errorf("encode event %s: %w", event.ID, err)
			return
		}
		p.text = fmt.Appendf(p.text, "id: %s\nevent: %s\ndata: %s\n\n", event.ID, event.Type, data)
		p.offsets[i+1] = len(p.text)
	}
}

// selected returns the text and the number of the events for which keep returns true. The text is shared if
// they are consecutive, so it must not be modified.
func (p *page) selected(keep func(*api.Event) bool) (text []byte, count int, err error) {
	for i := 0; i < len(p.events); i++ {
		first := i
		for i < len(p.events) && keep(&p.events[i]) {
			i++
		}
		if i == first {
			continue
		}
		if p.encoded.Do(p.encode); p.err != nil {
			return nil, 0, p.err
		}
		run := p.text[p.offsets[first]:p.offsets[i]:p.offsets[i]] // without spare capacity, so that appending copies it
		if count += i - first; text == nil {
			text = run
		} else {
			text = append(text, run...)
		}
	}
	return text, count, nil
}

// cursorText returns a message without data. It sets the client's last event ID and delivers no event.
func cursorText(cursor api.EventID) []byte { return fmt.Appendf(nil, "id: %s\n\n", cursor) }
