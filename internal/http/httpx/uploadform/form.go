package uploadform

import (
	"bytes"
	"io"
	"mime"
	"net/http"
	"slices"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	maxFields     = 16      // that are noted at a time
	maxHeaderLine = 8 << 10 // bytes of a line in a part's header
	maxLink       = 2 << 20 // bytes of a symbolic link, which is stored as one block
)

// Form is a multipart body that notes its fields, the parts without a file name. Reading it fails within a
// symbolic link that cannot be stored.
type Form struct {
	io.ReadCloser
	delimiter []byte // nil if the body is no form
	unscanned []byte
	at        formPosition
	inLink    bool // the current part is a symbolic link
	partBytes int  // at least this much of it has been read

	mu     sync.Mutex
	fields []string // not yet reported
}

type formPosition uint8

const (
	inContent formPosition = iota
	afterDelimiter
	inHeader
)

// Watch replaces the body of r with a Form.
func Watch(r *http.Request) *Form {
	f := &Form{ReadCloser: r.Body}
	if media, options, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); media == "multipart/form-data" && options["boundary"] != "" {
		f.delimiter, f.unscanned = []byte("\n--"+options["boundary"]), []byte("\n")
		r.Body = f
	}
	return f
}

func (f *Form) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	f.partBytes += n
	f.unscanned = append(f.unscanned, p[:n]...)
	f.unscanned = f.unscanned[:copy(f.unscanned, f.scan(f.unscanned))]
	if f.inLink && f.partBytes > maxLink+maxHeaderLine {
		return 0, api.Errorf(api.CodeTooLarge, "a symbolic link exceeds the maximum block size of %d bytes; send it as a file, "+
			"without the type application/symlink", maxLink)
	}
	return n, err
}

// scan notes the fields in data, and returns its end if that may begin a delimiter or a line of a header.
func (f *Form) scan(data []byte) []byte {
	for {
		if f.at == inContent {
			_, rest, found := bytes.Cut(data, f.delimiter)
			if !found {
				return data[max(0, len(data)-len(f.delimiter)):]
			}
			data, f.at = rest, afterDelimiter
		}
		end := bytes.IndexByte(data, '\n')
		if end < 0 && len(data) <= maxHeaderLine {
			return data
		}
		line := bytes.TrimSpace(data[:max(end, 0)])
		if end < 0 || (len(line) == 0) != (f.at == afterDelimiter) { // the header has ended, or there is none
			data, f.at = data[max(end, 0):], inContent
			continue
		}
		if f.at == afterDelimiter {
			f.inLink, f.partBytes = false, 0
		}
		f.note(line)
		data, f.at = data[end+1:], inHeader
	}
}

// note records what a line of a part's header says.
func (f *Form) note(line []byte) {
	key, value, _ := bytes.Cut(line, []byte(":"))
	if bytes.EqualFold(key, []byte("Content-Type")) {
		media, _, _ := bytes.Cut(value, []byte(";"))
		f.inLink = bytes.EqualFold(bytes.TrimSpace(media), []byte("application/symlink"))
	}
	if !bytes.EqualFold(key, []byte("Content-Disposition")) || bytes.Contains(value, []byte(`; filename="`)) {
		return
	}
	_, options, err := mime.ParseMediaType(string(value))
	if _, isFile := options["filename"]; isFile || err != nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.fields) < maxFields && !slices.Contains(f.fields, options["name"]) {
		f.fields = append(f.fields, options["name"])
	}
}

// Fields returns the fields that were read since the last call.
func (f *Form) Fields() (fields []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fields, f.fields = f.fields, nil
	return fields
}
