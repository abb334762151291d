package upload

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"mime/multipart"
	"net/url"

	"github.com/holdfast-ipfs/holdfast/api"
)

// readSize is the size in bytes of the reads from a file. The multipart parser reads only 4 KiB at a time.
const readSize = 128 << 10

// nextFile returns the next file of an upload, or io.EOF.
type nextFile func() (name string, content io.Reader, err error)

// oneFile returns a nextFile that yields a single file.
func oneFile(name string, content io.Reader) nextFile {
	done := false
	return func() (string, io.Reader, error) {
		if done {
			return "", nil, io.EOF
		}
		done = true
		return name, content, nil
	}
}

// form encodes files, as it is read, in the multipart format of the adder. That format escapes file
// names, which browsers do not.
type form struct {
	next    nextFile
	framing bytes.Buffer // boundaries and headers that have not been read yet
	writer  *multipart.Writer
	content io.Reader // of the current file; nil between files
	err     error     // returned after framing; io.EOF after the last file
}

func newForm(next nextFile) *form {
	f := &form{next: next}
	f.writer = multipart.NewWriter(&f.framing)
	return f
}

func (f *form) reader() *multipart.Reader {
	return multipart.NewReader(bufio.NewReaderSize(f, readSize), f.writer.Boundary())
}

// failure returns the error that ended the files, if it has an API code.
func (f *form) failure() error {
	if errors.As(f.err, new(*api.Error)) {
		return f.err
	}
	return nil
}

func (f *form) Read(p []byte) (int, error) {
	for {
		switch {
		case f.framing.Len() > 0:
			return f.framing.Read(p)
		case f.err != nil:
			return 0, f.err
		case f.content == nil:
			f.err = f.begin()
			continue
		}
		n, err := f.content.Read(p)
		if err == io.EOF {
			f.content = nil
		} else {
			f.err = err
		}
		if n > 0 || err == nil {
			return n, nil
		}
	}
}

// begin writes the header of the next file, or the end of the form. Writes to framing cannot fail.
func (f *form) begin() error {
	name, content, err := f.next()
	if err == io.EOF {
		_ = f.writer.Close()
	}
	if err != nil {
		return err
	}
	f.content = content
	_, err = f.writer.CreateFormFile("file", url.QueryEscape(name))
	return err
}
