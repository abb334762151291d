package client

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
)

// maxMessageBytes limits a server-sent message. Events are far smaller.
const maxMessageBytes = 1 << 20

// message is one server-sent event.
type message struct {
	id, event string
	data      []byte
}

// messageReader parses a stream of server-sent events.
type messageReader struct{ lines *bufio.Scanner }

func newMessageReader(r io.Reader) messageReader {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxMessageBytes)
	return messageReader{lines}
}

// next returns the next complete message, skipping comments and unknown fields. At the end of the input it
// returns io.ErrUnexpectedEOF, because a complete stream ends with a message that says so.
func (r messageReader) next() (m message, err error) {
	for begun := false; r.lines.Scan(); {
		line := r.lines.Bytes()
		if len(line) == 0 && begun {
			return m, nil
		}
		field, value, _ := bytes.Cut(line, []byte(":"))
		switch value = bytes.TrimPrefix(value, []byte(" ")); string(field) {
		case "id":
			m.id, begun = string(value), true
		case "event":
			m.event, begun = string(value), true
		case "data":
			if len(m.data)+len(value) >= maxMessageBytes {
				return message{}, bufio.ErrTooLong
			}
			m.data, begun = append(append(m.data, value...), '\n'), true
		}
	}
	return message{}, cmp.Or(r.lines.Err(), io.ErrUnexpectedEOF)
}
