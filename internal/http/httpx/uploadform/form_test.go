package uploadform

import (
	"bytes"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/holdfast-ipfs/holdfast/api"
)

func TestFormFindsTheFieldsThatAParserFinds(t *testing.T) {
	disposition := "\r\nContent-Disposition: form-data; name="
	crlf := "--b" + disposition + "first\r\n\r\n\r\n" +
		"--b" + disposition + `"file"; filename="a"` + "\r\n\r\ntext\r\n--bb" + disposition + "content\r\n\r\n--b" + strings.Repeat("x", 3*maxHeaderLine) + "\r\n" +
		"--b \r\nContent-Type: text/plain\r\ncontent-disposition: form-data; name=\"a b\"\r\n\r\nvalue\r\n" +
		"--b" + disposition + "file;filename=b\r\n\r\n" +
		"--b" + disposition + "last\r\n\r\nvalue\r\n--b--\r\n"
	for _, body := range []string{crlf, strings.ReplaceAll(crlf, "\r", "")} {
		want := []string{"first", "a b", "last"}
		var all []string
		parser := multipart.NewReader(strings.NewReader(body), "b")
		for part, err := parser.NextPart(); err == nil; part, err = parser.NextPart() {
			all = append(all, part.FormName())
		}
		if !slices.Equal(all, []string{"first", "file", "a b", "file", "last"}) {
			t.Fatalf("the parser finds %q", all)
		}
		for _, from := range []io.Reader{strings.NewReader(body), iotest.OneByteReader(strings.NewReader(body))} {
			r := httptest.NewRequest(http.MethodPost, "/", from)
			r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
			form := Watch(r)
			if read, err := io.ReadAll(r.Body); err != nil || !bytes.Equal(read, []byte(body)) {
				t.Errorf("the body has changed: %v", err)
			}
			if got := form.Fields(); !slices.Equal(got, want) || form.Fields() != nil {
				t.Errorf("got %q, want %q once", got, want)
			}
		}
	}
}

func TestLongLinkIsRefusedAtTheLimit(t *testing.T) {
	part := func(media string, size int) string {
		return "--b\r\nContent-Type: " + media + "\r\n\r\n" + strings.Repeat("x", size) + "\r\n"
	}
	file := part("application/octet-stream", 2*maxLink)
	for size, refused := range map[int]bool{maxLink: false, 2 * maxLink: true} {
		body := strings.NewReader(file + part("application/symlink", size) + file + "--b--\r\n")
		r := httptest.NewRequest(http.MethodPost, "/", body)
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		_, err := io.Copy(io.Discard, Watch(r))
		if (err != nil) != refused || refused && (api.CodeOf(err) != api.CodeTooLarge || body.Len() < len(file)+maxLink/2) {
			t.Errorf("a link of %d bytes: %v, with %d bytes unread", size, err, body.Len())
		}
	}
}
