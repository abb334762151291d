package dashboard

import (
	"bytes"
	"fmt"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
)

const formType = "multipart/form-data; boundary=b"

// uploadForm encodes "field=value" as an option and "field@name" as a file whose content is "data".
func uploadForm(parts ...string) []byte {
	var out bytes.Buffer
	for _, part := range parts {
		if field, name, isFile := strings.Cut(part, "@"); isFile {
			fmt.Fprintf(&out, "--b\r\nContent-Disposition: form-data; name=%q; filename=%q\r\nContent-Type: application/symlink\r\n\r\ndata\r\n", field, name)
		} else {
			field, value, _ := strings.Cut(part, "=")
			fmt.Fprintf(&out, "--b\r\nContent-Disposition: form-data; name=%q\r\n\r\n%s\r\n", field, value)
		}
	}
	return append(out.Bytes(), "--b--\r\n"...)
}

// recordAdds makes the fake API describe each complete add in the returned list.
func recordAdds(f *fixture) *[]string {
	adds := new([]string)
	f.routes["POST /add"] = func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		add := query.Get("format") + " " + query.Get("name") + query.Get("wrap-with-directory") + ":"
		parts, err := r.MultipartReader()
		for err == nil {
			var part *multipart.Part
			if part, err = parts.NextPart(); err == nil {
				_, disposition, _ := mime.ParseMediaType(part.Header.Get("Content-Disposition"))
				name, _ := url.QueryUnescape(disposition["filename"])
				add += " " + name + map[string]string{"application/x-directory": "/", "application/symlink": "@"}[part.Header.Get("Content-Type")]
			}
		}
		if err != io.EOF {
			refuse(api.CodeInvalid, err.Error())(w, r)
			return
		}
		*adds = append(*adds, add)
		respondAll(api.AddedOutput{Name: "inner", Cid: testCid(1)}, api.AddedOutput{Cid: testCid(2)})(w, r)
	}
	return adds
}

func TestUpload(t *testing.T) {
	for _, test := range []struct {
		parts  []string
		status int
		adds   []string
	}{
		{[]string{"file@a", "file@a", "file@d/1", "file@d/e/2", "file@"}, 200, []string{"unixfs a: a", "unixfs a: a", "unixfs d: d/1 d/e/2"}},
		{[]string{"wrap=on", "car=on", "file@a.car", "file@d/1"}, 200, []string{"unixfs true: a.car d/1"}},
		{[]string{"car=on", "file@a.CAR", "file@d.car/b.car"}, 200, []string{"car a.CAR: a.CAR", "unixfs d.car: d.car/b.car"}},
		{[]string{"name=n", "file@a.car"}, 200, []string{"unixfs n: a.car"}},
		{[]string{"file@%22a+b%22 100%"}, 200, []string{`unixfs "a+b" 100%: "a+b" 100%`}},
		{[]string{"escaped=true", "file@d%2F%2522+", "directory@d%2Fempty"}, 200, []string{"unixfs d: d/%22+ d/empty/"}},
		{[]string{"file@d/.env", "file@d/.git/config", "file@d/a", "file@d/e/.hidden", "file@.named"}, 200, []string{"unixfs d: d/ d/a d/e/", "unixfs .named: .named"}},
		{[]string{"wrap=on", "file@d/.env", "file@d/.well-known/a", "file@d/a"}, 200, []string{"unixfs true: d/ d/a"}},
		{[]string{"dot-files=.well-known, .nojekyll", "file@d/.env", "file@d/.nojekyll", "file@d/.well-known/a", "file@d/.well-known/.b"}, 200,
			[]string{"unixfs d: d/ d/.nojekyll d/.well-known/a"}},
		{[]string{"file@"}, 400, nil},
		{[]string{"expire-in=soon", "file@a"}, 400, nil},
		{[]string{"file@a", "namespace=acme"}, 400, nil},
		{[]string{"name=" + strings.Repeat("x", maxFormBytes), "file@a"}, 413, nil},
	} {
		f := newFixture(t)
		adds := recordAdds(f)
		p := f.send("POST", "/ui/upload", bytes.NewReader(uploadForm(test.parts...)), "Content-Type", formType)
		if listed := strings.Count(p.Body.String(), `data-cid="`+testCid(2).String()); p.Code != test.status || !slices.Equal(*adds, test.adds) || listed != len(test.adds) {
			t.Errorf("%.50q: status %d, %d pins listed, adds %q", test.parts, p.Code, listed, *adds)
		}
	}
}

func TestTruncatedUploadPinsNothing(t *testing.T) {
	f, whole := newFixture(t), uploadForm("file@d/1", "file@d/2")
	adds := recordAdds(f)
	for size := range len(whole) {
		if p := f.send("POST", "/ui/upload", bytes.NewReader(whole[:size]), "Content-Type", formType); p.Code != 400 || len(*adds) > 0 {
			t.Fatalf("%q: status %d, adds %q", whole[:size], p.Code, *adds)
		}
	}
}

type endless struct{}

func (endless) Read(p []byte) (int, error) { clear(p); return len(p), nil }

func TestRefusedUploadIsNotRead(t *testing.T) {
	f := newFixture(t)
	f.routes["POST /add"] = func(w http.ResponseWriter, r *http.Request) {
		refuse(api.CodeOverQuota, "the namespace is full")(w, r)
		_, _ = io.Copy(io.Discard, r.Body) // as the REST API does
	}
	start, _, _ := bytes.Cut(uploadForm("file@a"), []byte("\r\n\r\ndata"))
	body := io.MultiReader(bytes.NewReader(start), strings.NewReader("\r\n\r\n"), endless{})
	if p := f.send("POST", "/ui/upload", body, "Content-Type", formType); p.Code != 403 || !p.has("The namespace is full.") {
		t.Errorf("status %d\n%s", p.Code, p.Body)
	}
}

func FuzzUpload(fuzz *testing.F) {
	fuzz.Add(uploadForm("wrap=on", "metadata=a=b", "file@a", "directory@d/e"))
	fuzz.Add(uploadForm("escaped=true", "file@%3Cmarquee", "file@%zz"))
	f := newFixture(fuzz)
	fuzz.Fuzz(func(t *testing.T, body []byte) {
		recordAdds(f)
		f.calls = nil
		if p := f.send("POST", "/ui/upload", bytes.NewReader(body), "Content-Type", formType); p.Code >= 500 || p.has("<marquee") {
			t.Errorf("status %d\n%s", p.Code, p.Body)
		}
	})
}

func TestPartOfACARIsNotShownAsAdded(t *testing.T) {
	for _, out := range []api.AddedOutput{{Warning: "no root"}, {Cid: testCid(1), Missing: new(testCid(2)), Warning: "add the rest"}} {
		f := newFixture(t)
		f.routes["POST /add"] = func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			respondAll(out)(w, r)
		}
		p := f.send("POST", "/ui/upload", bytes.NewReader(uploadForm("car=on", "partial=on", "file@a.car")), "Content-Type", formType)
		if page := p.Body.String(); p.Code != http.StatusOK || !strings.Contains(page, out.Warning) || strings.Contains(page, ">added<") {
			t.Errorf("status %d: %s", p.Code, page)
		}
	}
}

func TestCARMustBeCompleteUnlessItIsCalledAPart(t *testing.T) {
	for field, want := range map[string]string{"name=n": "", "partial=on": "true"} {
		f := newFixture(t)
		f.routes["POST /add"] = func(w http.ResponseWriter, r *http.Request) {
			if got := r.URL.Query().Get("partial"); got != want {
				t.Errorf("%s: partial=%s", field, got)
			}
			_, _ = io.Copy(io.Discard, r.Body)
			respondAll(api.AddedOutput{Cid: testCid(1)})(w, r)
		}
		f.send("POST", "/ui/upload", bytes.NewReader(uploadForm("car=on", field, "file@a.car")), "Content-Type", formType)
	}
}
