package msgpack

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Limits bound one message, so that it cannot overflow a recursive decoder's stack or make it
// allocate whatever a header claims.
type Limits struct {
	Depth int   // maximum nesting of arrays and maps
	Cost  int64 // approximate memory of the decoded message, in bytes
}

// Bytes of memory charged per array element or map entry: one byte on the wire may decode to a
// large struct.
const (
	elementCost = 512 // of an array
	entryCost   = 64  // of a map
)

// Errors for messages that exceed the Limits.
var (
	ErrTooDeep     = errors.New("message is nested too deeply")
	ErrTooLarge    = errors.New("message is too large")
	errInvalidCode = errors.New("invalid MessagePack type code")
)

// Scanner follows the structure of messages without decoding or buffering them.
type Scanner struct {
	limits Limits
	cost   int64
	open   []uint64 // values remaining in each open container
	skip   uint64   // bytes remaining in the current value
	head   []byte   // partially received header
	need   int      // length of that header; 0 between values
	inside bool     // a message has started
}

// NewScanner returns a Scanner positioned before a message.
func NewScanner(limits Limits) *Scanner {
	return &Scanner{limits: limits, head: make([]byte, 0, 6)}
}

// Cost returns the estimated bytes of memory needed to decode the current message so far.
func (s *Scanner) Cost() int64 { return s.cost }

// Inside reports whether a message has started and not ended.
func (s *Scanner) Inside() bool { return s.inside }

// Nil is the encoding of nil.
const Nil byte = 0xc0

// Next consumes data up to the end of the current message. It returns the number of bytes consumed
// and whether the message ended. On error, it has consumed the bytes before the offending value.
func (s *Scanner) Next(data []byte) (taken int, ended bool, err error) {
	for taken < len(data) {
		if s.skip > 0 {
			n := min(s.skip, uint64(len(data)-taken))
			s.skip -= n
			taken += int(n)
			if s.skip > 0 {
				return taken, false, nil
			}
			if s.close() {
				return taken, true, nil
			}
			continue
		}
		if s.need == 0 {
			if err := s.begin(data[taken]); err != nil {
				return taken, false, err
			}
		}
		n := min(s.need-len(s.head), len(data)-taken)
		s.head = append(s.head, data[taken:taken+n]...)
		if len(s.head) < s.need {
			return taken + n, false, nil
		}
		done, err := s.value()
		if err != nil {
			return taken, false, err
		}
		taken += n
		if done {
			return taken, true, nil
		}
	}
	return taken, false, nil
}

// begin handles the first byte of a value.
func (s *Scanner) begin(code byte) error {
	if !s.inside {
		s.inside, s.cost = true, 0
	}
	s.head, s.need = s.head[:0], 1
	switch {
	case code < 0xc0 || code >= 0xe0: // fixint, fixstr, fixarray, fixmap
	case code == 0xc1:
		return fmt.Errorf("%w: %#x", errInvalidCode, code)
	case code <= 0xc3 || code >= 0xca && code <= 0xd8: // fixed-size values
	case code <= 0xc9: // bin, ext
		s.need += 1 << ((code - 0xc4) % 3)
	case code <= 0xdb: // str
		s.need += 1 << (code - 0xd9)
	default: // array, map
		s.need += 2 << (code & 1)
	}
	return nil
}

// value handles a complete header, and reports whether the message ends with it.
func (s *Scanner) value() (ended bool, err error) {
	code := s.head[0]
	length := number(s.head[1:])
	s.need = 0
	switch {
	case code >= 0x80 && code <= 0x8f:
		return s.container(uint64(code&0x0f), true)
	case code >= 0x90 && code <= 0x9f:
		return s.container(uint64(code&0x0f), false)
	case code >= 0xa0 && code <= 0xbf:
		return s.bytes(uint64(code & 0x1f))
	case code >= 0xc4 && code <= 0xc6 || code >= 0xd9 && code <= 0xdb:
		return s.bytes(length)
	case code >= 0xc7 && code <= 0xc9:
		return s.bytes(length + 1) // plus the type byte
	case code == 0xca || code == 0xcb:
		return s.bytes(4 << (code - 0xca))
	case code >= 0xcc && code <= 0xd3:
		return s.bytes(1 << (code & 3))
	case code >= 0xd4 && code <= 0xd8:
		return s.bytes(1<<(code-0xd4) + 1)
	case code == 0xdc || code == 0xdd:
		return s.container(length, false)
	case code == 0xde || code == 0xdf:
		return s.container(length, true)
	}
	return s.bytes(0)
}

func number(data []byte) uint64 {
	var wide [8]byte
	copy(wide[8-len(data):], data)
	return binary.BigEndian.Uint64(wide[:])
}

// bytes skips a payload.
func (s *Scanner) bytes(length uint64) (ended bool, err error) {
	if err := s.charge(int64(length) + 1); err != nil {
		return false, err
	}
	if s.skip = length; length > 0 {
		return false, nil
	}
	return s.close(), nil
}

func (s *Scanner) container(length uint64, entries bool) (ended bool, err error) {
	if len(s.open) >= s.limits.Depth {
		return false, fmt.Errorf("%w: more than %d levels of arrays and maps", ErrTooDeep, s.limits.Depth)
	}
	cost := int64(elementCost)
	if entries {
		cost = entryCost
	}
	if err := s.charge(int64(length)*cost + 1); err != nil {
		return false, err
	}
	if entries {
		length *= 2
	}
	if length == 0 {
		return s.close(), nil
	}
	s.open = append(s.open, length)
	return false, nil
}

func (s *Scanner) charge(cost int64) error {
	if s.cost += cost; s.cost > s.limits.Cost {
		return fmt.Errorf("%w: decoding it would need more than %d bytes", ErrTooLarge, s.limits.Cost)
	}
	return nil
}

// close ends a value and every container that it completes.
func (s *Scanner) close() (ended bool) {
	for len(s.open) > 0 {
		last := len(s.open) - 1
		if s.open[last]--; s.open[last] > 0 {
			return false
		}
		s.open = s.open[:last]
	}
	s.inside = false
	return true
}
