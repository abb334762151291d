package uploadform

import (
	"bufio"
	"bytes"
	"io"
	"mime"
	"net/http"
	"net/textproto"
	"slices"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	maxFields = 16      // that are noted at a time
	maxLink   = 2 << 20 // bytes of a symbolic link, which is stored as one block

	// The limits of mime/multipart, in bytes.
	maxDelimiterLine = 4 << 10
	maxHeader        = 10 << 20
)

// Form is a multipart body that notes its fields, the parts without a file name. Reading it fails within a
// symbolic link that cannot be stored. It finds the same parts as mime/multipart, up to that parser's first error.
type Form struct {
	io.ReadCloser
	// CheckFields, if set before the first read, gets the fields so far of a form with several parts. Reading fails with its error.
	CheckFields func(fields []string) error

	delimiter []byte // a line ending, two hyphens and the boundary; nil after the last part
	newline   string // of all delimiters, which the first one decides
	unscanned []byte
	inHeader  bool
	header    []byte // its complete lines so far
	lines     bufio.Reader
	inLink    bool // the current part is a symbolic link
	partBytes int  // of its content, so far
	parts     int
	err       error

	mu     sync.Mutex
	fields []string // not yet reported
}

// Watch replaces the body of r with a Form, if its media type is multipart/form-data or one of otherTypes.
func Watch(r *http.Request, otherTypes ...string) *Form {
	f := &Form{ReadCloser: r.Body}
	media, options, _ := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if (media == "multipart/form-data" || slices.Contains(otherTypes, media)) && options["boundary"] != "" {
		f.delimiter, f.unscanned = []byte("\n--"+options["boundary"]), []byte("\n")
		r.Body = f
	}
	return f
}

func (f *Form) Read(p []byte) (int, error) {
	if f.err != nil {
		return 0, f.err
	}
	n, err := f.ReadCloser.Read(p)
	f.unscanned = append(f.unscanned, p[:n]...)
	rest := f.unscanned
	for more := true; more && f.delimiter != nil && f.err == nil; {
		if f.inHeader {
			rest, more = f.scanHeader(rest)
		} else {
			rest, more = f.scanContent(rest)
		}
	}
	if f.unscanned = append(f.unscanned[:0], rest...); f.delimiter == nil {
		f.unscanned = f.unscanned[:0]
	}
	if f.err != nil {
		return 0, f.err
	}
	return n, err
}

// scanContent consumes data up to the end of the next line that may be a delimiter. Without more, rest is incomplete.
func (f *Form) scanContent(data []byte) (rest []byte, more bool) {
	at := bytes.Index(data, f.delimiter)
	if at < 0 {
		return f.skip(data, max(0, len(data)-len(f.delimiter))), false
	}
	data = f.skip(data, at)
	after := data[len(f.delimiter):]
	end := bytes.IndexByte(after[:min(len(after), maxDelimiterLine)], '\n') + 1
	if end == 0 && len(after) < maxDelimiterLine && len(bytes.Trim(after, "- \t\r")) == 0 {
		return data, false
	}
	padded, last := bytes.CutPrefix(after[:end], []byte("--"))
	ending := string(bytes.TrimLeft(padded, " \t"))
	if f.newline == "" && (ending == "\r\n" || ending == "\n" && !last) {
		f.newline, f.delimiter = ending, append([]byte(ending), f.delimiter[1:]...)
	}
	switch {
	case ending == "" || ending != f.newline:
		return f.skip(data, 1), true
	case last:
		f.delimiter = nil
	}
	f.inHeader, f.header = true, f.header[:0]
	return after[end:], true
}

// skip consumes n bytes of content.
func (f *Form) skip(data []byte, n int) []byte {
	if f.partBytes += n; f.inLink && f.partBytes > maxLink {
		f.err = api.Errorf(api.CodeTooLarge, "a symbolic link exceeds the maximum block size of %d bytes; send it as a file, "+
			"without the type application/symlink", maxLink)
	}
	return data[n:]
}

// scanHeader consumes data up to the end of a line of a part's header.
func (f *Form) scanHeader(data []byte) (rest []byte, more bool) {
	line, rest, complete := bytes.Cut(data, []byte("\n"))
	if f.header = append(f.header, line...); len(f.header) > maxHeader {
		f.err = api.Errorf(api.CodeTooLarge, "the header of a part has more than %d bytes", maxHeader)
	}
	if !complete {
		return nil, false
	}
	before := bytes.TrimSuffix(f.header, []byte("\r"))
	if f.header = append(f.header, '\n'); len(before) > 0 && before[len(before)-1] != '\n' {
		return rest, true
	}
	f.lines.Reset(bytes.NewReader(f.header))
	header, _ := textproto.NewReader(&f.lines).ReadMIMEHeader() // the parser reports any error
	f.note(header)
	f.inHeader, f.partBytes = false, -len(f.newline)
	return slices.Concat([]byte(f.newline), rest), true // the delimiter after an empty part needs no line ending before it
}

// note records what a part's header says.
func (f *Form) note(header textproto.MIMEHeader) {
	media, _, _ := mime.ParseMediaType(header.Get("Content-Type"))
	f.inLink = media == "application/symlink"
	_, options, err := mime.ParseMediaType(header.Get("Content-Disposition"))
	_, isFile := options["filename"]
	f.mu.Lock()
	defer f.mu.Unlock()
	if !isFile && err == nil && len(f.fields) < maxFields && !slices.Contains(f.fields, options["name"]) {
		f.fields = append(f.fields, options["name"])
	}
	if f.parts++; f.parts > 1 && len(f.fields) > 0 && f.CheckFields != nil && f.err == nil {
		f.err = f.CheckFields(f.fields)
	}
}

// Fields returns the fields that were read since the last call.
func (f *Form) Fields() (fields []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fields, f.fields = f.fields, nil
	return fields
}
