package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText is wrapped by the error for a file of a known format that is not supported.
var ErrNotText = errors.New("unsupported file format")

// ErrNotUTF8 is wrapped by the error for text in an encoding that the file does not state.
var ErrNotUTF8 = errors.New(`the text is not UTF-8; save the file as UTF-8 (in Excel, "CSV UTF-8"), or convert it with 'iconv -f ENCODING -t UTF-8'`)

const bufferSize = 64 << 10

// unsupported lists the first bytes of files that users mistake for text, with the remedy.
var unsupported = []struct{ magic, advice string }{
	{"PK\x03\x04", "a spreadsheet or ZIP archive; save it as CSV, or extract it"},
	{"\xd0\xcf\x11\xe0", "an Excel or Word document; save it as CSV or plain text"},
	{"\x28\xb5\x2f\xfd", "compressed with zstd; decompress it"},
	{"\xfd7zX", "compressed with xz; decompress it"},
	{"BZh9", "compressed with bzip2; decompress it"},
	{"\xff\xfe\x00\x00", "UTF-32; save it as UTF-8"},
	{"\x00\x00\xfe\xff", "UTF-32; save it as UTF-8"},
	{`{\rt`, "rich text; save it as plain text"},
}

// NewReader returns the text of in as UTF-8: decompressed, without a byte order mark, and with \n for every
// line ending. It fails with ErrNotUTF8 at the first invalid byte.
func NewReader(in io.Reader) io.Reader { return onlyUTF8(NewUncheckedReader(in)) }

// NewUncheckedReader is like NewReader, but passes on invalid bytes unchanged. It is for formats that
// ignore them, as PEM does between its blocks, or that check each line themselves.
func NewUncheckedReader(in io.Reader) io.Reader { return &reader{in: in} }

func onlyUTF8(in io.Reader) io.Reader {
	return &checkedReader{in: transform.NewReader(in, encoding.UTF8Validator), line: 1}
}

// checkedReader adds the line to the error for invalid UTF-8.
type checkedReader struct {
	in   io.Reader
	line int
}

func (r *checkedReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	if r.line += bytes.Count(p[:n], []byte("\n")); errors.Is(err, encoding.ErrInvalidUTF8) {
		err = fmt.Errorf("line %d: %w", r.line, ErrNotUTF8)
	}
	return n, err
}

type reader struct {
	in      io.Reader
	opened  bool
	err     error // error from opening
	afterCR bool
}

// Read returns as soon as it has some text, so that a pipe is not held up.
func (r *reader) Read(p []byte) (int, error) {
	if !r.opened {
		r.opened = true
		r.in, r.err = open(r.in)
	}
	if r.err != nil {
		return 0, r.err
	}
	for {
		n, err := r.in.Read(p)
		if n = r.convertLineEndings(p[:n]); n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
	}
}

// convertLineEndings replaces \r\n and \r by \n in place and returns the new length.
func (r *reader) convertLineEndings(p []byte) int {
	if !r.afterCR && bytes.IndexByte(p, '\r') < 0 {
		return len(p)
	}
	n := 0
	for _, b := range p {
		skip := b == '\n' && r.afterCR
		if r.afterCR = b == '\r'; r.afterCR {
			b = '\n'
		}
		if !skip {
			p[n] = b
			n++
		}
	}
	return n
}

func open(in io.Reader) (io.Reader, error) {
	text, magic, err := peek(in)
	if err == nil && bytes.HasPrefix(magic, []byte{0x1f, 0x8b}) {
		var unzipped io.Reader
		if unzipped, err = gzip.NewReader(text); err == nil {
			text, magic, err = peek(unzipped)
		}
	}
	if err != nil {
		return nil, err
	}
	for _, format := range unsupported {
		if string(magic) == format.magic {
			return nil, fmt.Errorf("%w: the file is %s", ErrNotText, format.advice)
		}
	}
	if bytes.IndexByte(magic[:min(2, len(magic))], 0) >= 0 {
		return nil, fmt.Errorf("%w: the file is binary, or UTF-16 without a byte order mark; save it as UTF-8", ErrNotText)
	}
	return transform.NewReader(text, unicode.BOMOverride(transform.Nop)), nil
}

// peek returns up to four bytes from the start of in, and a reader of all of it.
func peek(in io.Reader) (*bufio.Reader, []byte, error) {
	buffered := bufio.NewReaderSize(in, bufferSize)
	magic, err := buffered.Peek(4)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return buffered, magic, err
}
