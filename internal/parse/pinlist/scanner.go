package pinlist

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// maxEntry is the most bytes in one line, row or JSON object. The largest valid pin has about 30 KiB.
	maxEntry = 1 << 20
	// arenaSize is the size in bytes of a buffer that many JSON objects share, to save allocations.
	arenaSize = 64 << 10
)

// tooLong is the error of an entry above maxEntry.
func tooLong() error {
	return api.Errorf(api.CodeTooLarge, "the entry has more than %d bytes", maxEntry)
}

// scanner splits text into lines and JSON objects. It consumes all of an entry that is
// too long and returns nil for it.
type scanner struct {
	in          *bufio.Reader
	line        int // of the next byte, from 1
	atLineStart bool
	tabs        int    // tabs skipped in this line, which stand for empty cells
	arena       []byte // backing store for the next objects
	buffer      []byte // reused by restOfLine
}

func newScanner(in *bufio.Reader) scanner { return scanner{in: in, line: 1, atLineStart: true} }

func (s *scanner) readByte() (byte, error) {
	b, err := s.in.ReadByte()
	if err != nil {
		return 0, err
	}
	if s.atLineStart = b == '\n'; s.atLineStart {
		s.line++
	}
	return b, nil
}

// discard consumes bytes that were peeked.
func (s *scanner) discard(n int) error {
	for range n {
		if _, err := s.readByte(); err != nil {
			return err
		}
	}
	return nil
}

// skipSpace returns the next significant byte without consuming it. It also skips byte order
// marks, which concatenated files have in the middle.
func (s *scanner) skipSpace() (byte, error) {
	for s.tabs = 0; ; {
		ahead, err := s.in.Peek(1)
		if err != nil {
			return 0, err
		}
		b, size := ahead[0], 1
		switch {
		case b == '\n':
			s.tabs = 0
		case b == '\t':
			s.tabs = min(s.tabs+1, maxEntry)
		case b == ' ':
		case b == 0xef && s.lookingAt("\ufeff") > 0:
			size = len("\ufeff")
		default:
			return b, nil
		}
		if err := s.discard(size); err != nil {
			return 0, err
		}
	}
}

// lookingAt returns the length of the tokens, with white space before each, if they come
// next, and otherwise 0. It waits for no more input than it needs to decide.
func (s *scanner) lookingAt(tokens ...string) int {
	n := 0
	for _, token := range tokens {
		for i := 0; i < len(token); n++ {
			ahead, err := s.in.Peek(n + 1)
			switch {
			case err != nil:
				return 0
			case ahead[n] == token[i]:
				i++
			case i > 0 || ahead[n] != ' ' && ahead[n] != '\t' && ahead[n] != '\n':
				return 0
			}
		}
	}
	return n
}

// atBracketedText reports whether the [ that comes next begins a link, as in Markdown, and not a JSON array.
func (s *scanner) atBracketedText() bool {
	for n := 2; ; n++ {
		ahead, err := s.in.Peek(n)
		if err != nil {
			return false
		}
		switch b := ahead[n-1]; {
		case b == '\n', n == 2 && strings.IndexByte("{\"[] \t", b) >= 0:
			return false
		case b == ']':
			return true
		}
	}
}

// restOfLine returns the line without its ending, valid until the next call. A line that a
// read error interrupts is not returned: its beginning could name another pin.
func (s *scanner) restOfLine() ([]byte, error) {
	s.buffer = append(s.buffer[:0], strings.Repeat("\t", s.tabs)...)
	for s.tabs = 0; ; {
		part, err := s.in.ReadSlice('\n')
		if len(s.buffer) <= maxEntry {
			s.buffer = append(s.buffer, part...)
		}
		switch {
		case errors.Is(err, bufio.ErrBufferFull):
			continue
		case err == nil:
			s.line++
		case !errors.Is(err, io.EOF) || len(s.buffer) == 0:
			return nil, err
		}
		if s.atLineStart = err == nil; len(s.buffer) > maxEntry {
			return nil, nil
		}
		return bytes.TrimSuffix(s.buffer, []byte("\n")), nil
	}
}

// value returns the JSON object or string that comes next. An unterminated value stops at a line
// break inside a string, or before a line that begins another entry, so that it does not swallow
// later entries.
func (s *scanner) value() ([]byte, error) {
	if text := s.bufferedObject(); text != nil {
		return text, nil
	}
	var text []byte
	depth, quoted, escaped, limit := 0, false, false, maxEntry
	for len(text) == 0 || (depth > 0 || quoted) && !(s.atLineStart && (quoted || s.atEntry())) {
		b, err := s.readByte()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		if len(text) == maxEntry && mayBePage(text) {
			limit = maxPage
		}
		if len(text) <= limit {
			text = append(text, b)
		}
		switch {
		case escaped:
			escaped = false
		case quoted:
			escaped, quoted = b == '\\', b != '"'
		case b == '"':
			quoted = true
		case b == '{' || b == '[':
			depth++
		case b == '}' || b == ']':
			depth--
		}
	}
	if len(text) > limit {
		return nil, nil
	}
	return bytes.TrimSpace(text), nil
}

// atEntry reports whether the next byte begins an object, a comment, a path, a URL or a common form of CID.
func (s *scanner) atEntry() bool {
	ahead, err := s.in.Peek(1)
	return err == nil && strings.IndexByte("{#/Qbhikz", ahead[0]) >= 0
}

// bufferedObject is the fast path of value, for an object that is in the buffer and in one
// line. Otherwise it consumes nothing and returns nil.
func (s *scanner) bufferedObject() []byte {
	ahead, err := s.in.Peek(s.in.Buffered())
	if err != nil || len(ahead) == 0 || ahead[0] != '{' {
		return nil
	}
	size := 1 + objectEnd(ahead[1:])
	if size == 1 {
		return nil
	}
	if cap(s.arena)-len(s.arena) < size {
		s.arena = make([]byte, 0, max(arenaSize, size))
	}
	from := len(s.arena)
	s.arena = append(s.arena, ahead[:size]...)
	_, _ = s.in.Discard(size) // cannot fail: the bytes are buffered
	s.atLineStart = false
	return s.arena[from:len(s.arena):len(s.arena)]
}

// structural marks the bytes that decide where an object ends.
var structural = [256]bool{'\n': true, '"': true, '\\': true, '{': true, '[': true, '}': true, ']': true}

// objectEnd returns the length of the rest of an object after its opening brace, or 0 if
// the object does not end in the first line of data.
func objectEnd(data []byte) int {
	depth, quoted := 1, false
	for i := 0; i < len(data); i++ {
		b := data[i]
		if !structural[b] {
			continue
		}
		switch {
		case b == '\n':
			return 0
		case quoted:
			if b == '\\' {
				if i++; i < len(data) && data[i] == '\n' {
					return 0
				}
			}
			quoted = b != '"'
		case b == '"':
			quoted = true
		case b == '{' || b == '[':
			depth++
		case b == '}' || b == ']':
			if depth--; depth == 0 {
				return i + 1
			}
		}
	}
	return 0
}
