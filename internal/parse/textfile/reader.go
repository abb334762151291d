package textfile

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ErrNotText is wrapped by the error for a file of a known format that is not supported.
var ErrNotText = errors.New("unsupported file format")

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

// NewReader returns the text of in, decompressed, without a byte order mark, converted from
// UTF-16, and with \n for every line ending. Other bytes are unchanged, so the text may be
// invalid UTF-8. The first Read detects the format.
func NewReader(in io.Reader) io.Reader { return &reader{in: in} }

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
	switch {
	case bytes.HasPrefix(magic, []byte("\ufeff")):
		_, err := text.Discard(len("\ufeff"))
		return text, err
	case bytes.HasPrefix(magic, []byte{0xff, 0xfe}), len(magic) == 4 && magic[0] != 0 && magic[1] == 0 && magic[3] == 0:
		return transform.NewReader(text, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder()), nil
	case bytes.HasPrefix(magic, []byte{0xfe, 0xff}), len(magic) == 4 && magic[0] == 0 && magic[1] != 0 && magic[2] == 0:
		return transform.NewReader(text, unicode.UTF16(unicode.BigEndian, unicode.UseBOM).NewDecoder()), nil
	}
	return text, nil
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
