package uploadform

import (
	"bytes"
	"io"
	"math/rand/v2"
	"mime"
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
		"--b" + disposition + `"file"; filename="a"` + "\r\n\r\ntext\r\n--bb" + disposition + "content\r\n\r\n--b" + strings.Repeat("x", 24<<10) + "\r\n" +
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

func watch(body io.Reader) *Form {
	r := httptest.NewRequest(http.MethodPost, "/", body)
	r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	return Watch(r)
}

// parsed returns what the parser of uploads finds in a body before any error.
func parsed(body io.Reader) (fields []string, longestLink int64, _ error) {
	for parser := multipart.NewReader(body, "b"); ; {
		part, err := parser.NextRawPart()
		if err != nil {
			return fields, longestLink, err
		}
		_, options, err := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
		if _, isFile := options["filename"]; err == nil && !isFile && !slices.Contains(fields, options["name"]) {
			fields = append(fields, options["name"])
		}
		size, err := io.Copy(io.Discard, part)
		if media, _, err := mime.ParseMediaType(part.Header.Get("Content-Type")); err == nil && media == "application/symlink" {
			longestLink = max(longestLink, size)
		}
		if err != nil {
			return fields, longestLink, err
		}
	}
}

func TestLinkLimitHoldsForEverySpelling(t *testing.T) {
	const link = "Content-Type: application/symlink\r\n"
	half := strings.Repeat("x", maxLink*3/4)
	for name, start := range map[string]string{
		"two types":           link + "Content-Type: text/plain\r\n\r\n" + half,
		"folded header":       "Content-Type:\r\n application/symlink\r\n\r\n" + half,
		"long header":         "A: " + strings.Repeat("a", 64<<10) + "\r\n" + link + "\r\n" + half,
		"delimiter after LF":  link + "\r\n" + half + "\n--b\r\n\r\n",
		"delimiter within LF": link + "\r\n" + half + "\n--b\n\n",
	} {
		_, size, err := parsed(watch(strings.NewReader("--b\r\n" + start + half + "\r\n--b--\r\n")))
		if size > maxLink || api.CodeOf(err) != api.CodeTooLarge {
			t.Errorf("%s: the parser read a link of %d bytes: %v", name, size, err)
		}
	}
}

func TestOtherMediaTypesAreWatchedOnRequest(t *testing.T) {
	r := httptest.NewRequest(http.MethodPost, "/", nil)
	r.Header.Set("Content-Type", "multipart/mixed; boundary=b")
	if Watch(r) == r.Body || Watch(r, "multipart/mixed") != r.Body {
		t.Error("only the second call must replace the body")
	}
}

func TestFormAgreesWithTheParser(t *testing.T) {
	random, pieces := rand.New(rand.NewPCG(1, 2)), []string{"\r\n", "\r\n", "\n", "\r", "--b", "--b", "--", " ", "x"}
	headers := []string{"Content-Type: application/symlink", "content-type:\r\n\tApplication/Symlink; a=b", "Content-Type: text/plain", " ",
		"Content-Disposition: form-data; name=a", "Content-Disposition: form-data;\n name=b", `Content-Disposition: form-data; filename="c"`}
	noise := func() (text string) {
		for range random.IntN(5) {
			text += pieces[random.IntN(len(pieces))]
		}
		return text
	}
	for range 2000 {
		body, newline := noise(), pieces[1+random.IntN(2)]
		for range 1 + random.IntN(3) {
			body += []string{newline, newline, newline, noise()}[random.IntN(4)] + "--b" + []string{"", "", " ", noise()}[random.IntN(4)] + newline
			for range random.IntN(3) {
				body += headers[random.IntN(len(headers))] + newline
			}
			body += newline + noise()
		}
		// The body ends within a part, so that the last one is still being counted.
		body += strings.Repeat("y", 100)
		want, _, _ := parsed(strings.NewReader(body))
		linkBytes, reached := lastLink(body)
		for _, from := range []io.Reader{strings.NewReader(body), iotest.OneByteReader(strings.NewReader(body))} {
			form := watch(from)
			_, _ = io.Copy(io.Discard, form) // the fields and the count are checked instead
			got, counted := form.Fields(), 0
			if form.inLink {
				counted = form.partBytes + len(form.unscanned)
			}
			if !slices.Equal(got[:min(len(got), len(want))], want) || reached && (len(got) > len(want) || counted != linkBytes) {
				t.Fatalf("%q: fields %q and a link of %d bytes, want %q and %d", body, got, counted, want, linkBytes)
			}
		}
	}
}

// lastLink reports whether the parser reaches the end of a truncated body within a part, and its size if it is a link.
func lastLink(body string) (size int, reached bool) {
	for parser := multipart.NewReader(strings.NewReader(body), "b"); ; {
		part, err := parser.NextRawPart()
		if err != nil {
			return 0, false
		}
		if content, err := io.ReadAll(part); err != nil {
			if media, _, _ := mime.ParseMediaType(part.Header.Get("Content-Type")); media == "application/symlink" {
				size = len(content)
			}
			return size, true
		}
	}
}
