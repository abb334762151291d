package upload

import (
	"fmt"
	"io"
	"math"
	"mime"
	"mime/multipart"
	"net/http"
	"path"

	"github.com/holdfast-ipfs/holdfast/api"
)

// A multipart form may exceed the size limit of its upload URL by this many bytes, for boundaries,
// headers and fields.
const (
	fileFormOverhead      = 2 << 10
	directoryFormOverhead = 1 << 20
)

// urlBody is the body of a request to an upload URL: a form as a browser sends it, or one file.
type urlBody struct {
	next    nextFile
	minSize uint64 // bytes of file content that Content-Length implies
}

// newURLBody checks the headers of r and reads nothing. limit bounds the bytes of file content,
// unless it is 0. A form may have several files only if wrap is set.
func newURLBody(r *http.Request, filename string, limit uint64, wrap bool) (urlBody, error) {
	media, options, _ := mime.ParseMediaType(r.Header.Get("Content-Type")) // any other body is a file
	isForm := media == "multipart/form-data"
	if err := checkWhole(r, filename); err != nil {
		return urlBody{}, err
	}
	var overhead uint64
	switch {
	case isForm && options["boundary"] == "":
		return urlBody{}, api.Errorf(api.CodeInvalid, "the Content-Type of the form has no boundary; let the browser set that header")
	case isForm && wrap:
		overhead = directoryFormOverhead
	case isForm:
		overhead = fileFormOverhead
	}
	if limit == 0 || limit > math.MaxInt64 {
		limit = math.MaxInt64
	}
	length := uint64(max(r.ContentLength, 0))
	if length > limit+overhead {
		return urlBody{}, api.Errorf(api.CodeTooLarge, "the request has %d bytes, but this upload URL allows at most %d; "+
			"the URL can still be used for a smaller file", length, limit)
	}
	tooLarge := api.Errorf(api.CodeTooLarge, "the upload exceeds the %d bytes that this upload URL allows; "+
		"nothing was pinned: request a new URL with a higher max-size", limit)
	body := urlBody{minSize: length - min(length, overhead)}
	all := &limitedReader{from: r.Body, left: limit + overhead, err: tooLarge}
	if !isForm {
		body.next = oneFile(baseName(filename), all)
		return body, nil
	}
	files := &formFiles{parts: multipart.NewReader(all, options["boundary"]), wrap: wrap, filename: filename,
		content: limitedReader{left: limit, err: tooLarge}}
	body.next = files.next
	return body, nil
}

// checkWhole refuses a request whose body is not the entire upload, which would be pinned in its place.
func checkWhole(r *http.Request, filename string) error {
	part := r.Header.Get("Content-Range")
	switch {
	case r.Header.Get("Tus-Resumable") != "" || r.Header.Get("Upload-Length") != "" || r.Header.Get("Upload-Complete") == "?0":
		return api.Errorf(api.CodeInvalid, "an upload URL takes no resumable upload; send it the entire file in one request, or use /uploads with a token")
	case part != "" && part != fmt.Sprintf("bytes 0-%d/%d", r.ContentLength-1, r.ContentLength):
		return api.Errorf(api.CodeInvalid, "an upload URL takes no Content-Range; send it the entire file in one request")
	case r.ContentLength == 0 && filename == "":
		return api.Errorf(api.CodeInvalid, "the request has no body; send the file as the body or in a form, or name an empty file with the parameter filename")
	}
	return nil
}

// formFiles yields the files of a form and skips its other fields.
type formFiles struct {
	parts    *multipart.Reader
	wrap     bool
	filename string // replaces the name of a single file, unless empty
	content  limitedReader
	count    int
}

func (f *formFiles) next() (string, io.Reader, error) {
	for {
		part, err := f.parts.NextPart()
		if err == io.EOF && f.count == 0 {
			return "", nil, api.Errorf(api.CodeInvalid, "the form has no file; send one in a field of any name, to a new upload URL")
		}
		if err != nil {
			return "", nil, err
		}
		// Part.FileName would drop the directories of a folder that a browser uploads.
		_, options, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
		name := options["filename"]
		if name == "" {
			continue
		}
		f.count++
		f.content.from = part
		switch {
		case f.wrap:
			return name, &f.content, nil
		case f.count > 1:
			return "", nil, api.Errorf(api.CodeInvalid, "the form has more than one file; nothing was pinned: "+
				"use one URL for each, or a URL created with wrap-with-directory")
		case f.filename != "":
			name = f.filename
		}
		return baseName(name), &f.content, nil
	}
}

// baseName removes the directories from a file name; otherwise the top directory would become the
// root of the add.
func baseName(name string) string {
	_, base := path.Split(path.Clean("/" + name))
	return base
}

// limitedReader fails with err once more than left bytes have been read.
type limitedReader struct {
	from io.Reader
	left uint64
	err  error
}

func (l *limitedReader) Read(p []byte) (int, error) {
	n, err := l.from.Read(p)
	if uint64(n) > l.left {
		l.left, l.from = 0, failingReader{l.err}
		return 0, l.err
	}
	l.left -= uint64(n)
	return n, err
}

type failingReader struct{ err error }

func (f failingReader) Read([]byte) (int, error) { return 0, f.err }
