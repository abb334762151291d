package upload

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"mime/multipart"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
)

func (p *testPeer) createURL(query string, headers ...string) (created api.UploadURL) {
	p.t.Helper()
	if err := json.Unmarshal(p.do("POST", "/upload-urls?"+query, nil, headers...).want(p.t, 200, "").Body.Bytes(), &created); err != nil {
		p.t.Fatal(err)
	}
	return created
}

// post sends a body without credentials.
func (p *testPeer) post(path string, body io.Reader, contentType string) result {
	return p.do("POST", path, body, "As", "", "Tus-Resumable", "", "Content-Type", contentType)
}

// browserForm returns a form with a text field and files of the given size.
func browserForm(size int, names ...string) (*bytes.Buffer, string) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	_ = form.WriteField("name", "from the form")
	for _, name := range names {
		part, _ := form.CreateFormFile("upload", name)
		_, _ = part.Write(noise(size))
	}
	_ = form.Close()
	return &body, form.FormDataContentType()
}

func TestURLAddsWithItsOwnOptions(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	link := p.createURL("name=avatar&meta-user=7&cid-version=1&max-size=1000", "X-Forwarded-Proto", "https", "X-Forwarded-Host", "pins.example")
	if link.URL != "https://pins.example"+link.Path || link.MaxSize != 1000 || time.Until(link.ExpiresAt).Round(time.Minute) != 15*time.Minute {
		t.Errorf("created %+v", link)
	}
	for _, query := range []string{"name=mine", "namespace=other", "max-size=1GB"} {
		p.post(link.Path+"?"+query, unsized(noise(1)), "").want(t, 400, api.CodeInvalid)
	}
	body, contentType := browserForm(1000, "dir/a+b 100%.txt")
	got := w.peer(t).post(link.Path, body, contentType).want(t, 200, "")
	a := w.added[0]
	if !strings.Contains(got.Body.String(), cidOf(noise(1000)).String()) || !slices.Equal(a.names, []string{"a+b 100%.txt"}) {
		t.Errorf("%s, added %q", got, a.names)
	}
	if o := a.params; o.Name != "avatar" || o.Metadata["user"] != "7" || o.CidVersion != 1 || o.MaxSize != 0 {
		t.Errorf("added with %+v", o)
	}
	if a.by != (api.Caller{Namespace: "acme", Token: link.ID, Scopes: api.NewScopes(api.ScopeAdd)}) {
		t.Errorf("added by %+v", a.by)
	}
}

func TestURLRefusesWhatIsNotAWholeFile(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	link := p.createURL("")
	p.do("POST", link.Path, nil, "As", "", "Upload-Length", "10").want(t, 400, api.CodeInvalid)
	p.do("POST", link.Path, bytes.NewReader(noise(5)), "As", "", "Upload-Length", "10", "Content-Type", "application/offset+octet-stream").want(t, 400, api.CodeInvalid)
	p.do("POST", link.Path, bytes.NewReader(noise(5)), "As", "", "Tus-Resumable", "", "Content-Range", "bytes 0-4/10").want(t, 400, api.CodeInvalid)
	p.post(link.Path, nil, "").want(t, 400, api.CodeInvalid)
	p.post(link.Path+"?filename=empty", nil, "").want(t, 200, "")
	p.do("POST", p.createURL("").Path, bytes.NewReader(noise(5)), "As", "", "Tus-Resumable", "", "Content-Range", "bytes 0-4/5").want(t, 200, "")
	if len(w.added) != 2 {
		t.Errorf("added %+v", w.added)
	}
}

func TestURLWorksOnce(t *testing.T) {
	w := newWorld()
	link := w.peer(t).createURL("")
	statuses := make([]int, 8)
	var group sync.WaitGroup
	for i := range statuses {
		p := w.peer(t)
		group.Go(func() { statuses[i] = p.post(link.Path, bytes.NewReader(noise(10)), "").Code })
	}
	group.Wait()
	slices.Sort(statuses)
	if statuses[0] != 200 || statuses[1] != 403 || statuses[7] != 403 || len(w.added) != 1 {
		t.Errorf("statuses %v, %d adds", statuses, len(w.added))
	}
}

func TestURLSizeLimit(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	link := p.createURL("max-size=1000")
	p.post(link.Path, bytes.NewReader(noise(1001)), "").want(t, 413, api.CodeTooLarge)
	body, contentType := browserForm(4000, "a")
	p.post(link.Path, body, contentType).want(t, 413, api.CodeTooLarge)
	p.post(link.Path+"?filename=../x", bytes.NewReader(noise(1000)), "image/png").want(t, 200, "") // not used up so far

	p.post(p.createURL("max-size=1000").Path, unsized(noise(1001)), "").want(t, 413, api.CodeTooLarge)
	body, contentType = browserForm(1001, "a")
	p.post(p.createURL("max-size=1000").Path, body, contentType).want(t, 413, api.CodeTooLarge)
	body, contentType = browserForm(501, "a", "b")
	p.post(p.createURL("max-size=1000&wrap-with-directory=true").Path, body, contentType).want(t, 413, api.CodeTooLarge)
	body, contentType = browserForm(0, slices.Repeat([]string{""}, 100)...) // only fields
	p.post(p.createURL("max-size=1000").Path, unsized(body.Bytes()), contentType).want(t, 413, api.CodeTooLarge)
	if len(w.added) != 1 || w.added[0].names[0] != "x" {
		t.Errorf("added %+v", w.added)
	}
}

func TestURLSurvivesAFullNamespace(t *testing.T) {
	w := newWorld()
	w.namespaces["acme"] = api.Namespace{Quota: api.Quota{MaxBytes: 10}}
	p := w.peer(t)
	link := p.createURL("")
	p.post(link.Path, bytes.NewReader(noise(11)), "").want(t, 403, api.CodeOverQuota)
	p.post(link.Path, bytes.NewReader(noise(10)), "").want(t, 200, "")
}

func TestURLForms(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	for _, names := range [][]string{nil, {"a", "b"}} {
		body, contentType := browserForm(10, names...)
		p.post(p.createURL("").Path, body, contentType).want(t, 400, api.CodeInvalid)
	}
	body, contentType := browserForm(1000, "a")
	p.post(p.createURL("").Path, io.LimitReader(body, 800), contentType).want(t, 400, api.CodeInvalid)
	body, contentType = browserForm(1000, "a")
	p.post(p.createURL("").Path, io.LimitReader(body, int64(body.Len()-4)), contentType).want(t, 400, api.CodeInvalid)
	p.post(p.createURL("").Path, io.MultiReader(unsized(noise(9)), failingReader{io.ErrUnexpectedEOF}), "").want(t, 400, api.CodeInvalid)
	p.post(p.createURL("").Path, body, "multipart/form-data").want(t, 400, api.CodeInvalid)
	body, contentType = browserForm(10, "site/a", "site/b")
	p.post(p.createURL("wrap-with-directory=true").Path, body, contentType).want(t, 200, "")
	if len(w.added) != 1 || !slices.Equal(w.added[0].names, []string{"site/a", "site/b"}) {
		t.Errorf("added %+v", w.added)
	}
}

func TestURLEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		p := w.peer(t)
		use := func(path string) result { return p.post(path, bytes.NewReader(noise(1)), "") }
		early, late := p.createURL("expiry=1h"), p.createURL("expiry=1h")
		time.Sleep(time.Hour - 1)
		use(early.Path).want(t, 200, "")
		time.Sleep(time.Nanosecond)
		use(late.Path).want(t, 403, api.CodeForbidden)

		end := time.Now().Add(time.Minute)
		w.tokens["acme"] = api.StoredToken{Token: api.Token{ExpiresAt: end}}
		link, byUser := p.createURL("expiry=7d"), p.createURL("", "As", "")
		if !link.ExpiresAt.Equal(end) {
			t.Errorf("the URL ends at %s, its token at %s", link.ExpiresAt, end)
		}
		_, forged, _ := auth.NewToken()
		use(link.Path[:strings.LastIndex(link.Path, "_")]+forged[strings.LastIndex(forged, "_"):]).want(t, 403, api.CodeForbidden)
		delete(w.tokens, "acme")
		use(link.Path).want(t, 403, api.CodeForbidden)
		use(byUser.Path).want(t, 200, "")

		id, secret, hash := auth.NewToken()
		w.tokens[id] = api.StoredToken{Hash: hash}
		use(api.UploadURLPrefix+secret).want(t, 403, api.CodeForbidden) // an ordinary token
	})
}

// afterPause is an empty part of a body, in which two seconds pass.
type afterPause func()

func (f afterPause) Read([]byte) (int, error) {
	f()
	time.Sleep(2 * time.Second)
	return 0, io.EOF
}

func TestRevokedTokenEndsARunningUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		p := w.peer(t)
		upload := func(meanwhile func()) result {
			return p.post(p.createURL("").Path, io.MultiReader(unsized(noise(9)), afterPause(meanwhile), unsized(noise(9))), "")
		}
		upload(func() {}).want(t, 200, "")
		upload(func() { delete(w.tokens, "acme") }).want(t, 403, api.CodeForbidden)
		if len(w.added) != 1 {
			t.Errorf("added %+v", w.added)
		}
	})
}

func TestUploadOutlastsTheExpiryOfItsToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		p := w.peer(t)
		upload := func(first, second func()) result {
			w.tokens["acme"] = api.StoredToken{Token: api.Token{ExpiresAt: time.Now().Add(1500 * time.Millisecond)}}
			return p.post(p.createURL("").Path, io.MultiReader(unsized(noise(9)), afterPause(first), unsized(noise(9)), afterPause(second)), "")
		}
		nothing, remove := func() {}, func() { delete(w.tokens, "acme") }
		upload(nothing, remove).want(t, 200, "") // the leader removes expired tokens
		upload(remove, nothing).want(t, 403, api.CodeForbidden)
	})
}

func TestURLWithBadOptionsIsNotCreated(t *testing.T) {
	w := newWorld()
	p := w.peer(t)
	for _, query := range []string{"expiry=8d", "expiry=-1s", "max-size=much", "max_size=1", "layout=none", "chunker=none"} {
		p.do("POST", "/upload-urls?"+query, nil).want(t, 400, api.CodeInvalid)
	}
	p.do("POST", "/upload-urls?meta-x="+strings.Repeat("%25", maxQueryBytes/2), nil).want(t, 413, api.CodeTooLarge)
	if len(w.tokens) != len(newWorld().tokens) {
		t.Errorf("tokens: %+v", w.tokens)
	}
}

func TestSecretIsNotLogged(t *testing.T) {
	w := newWorld()
	w.beforePin = func(context.Context) error { return errors.New("a bug") }
	p := w.peer(t)
	link := p.createURL("")
	p.do("GET", link.Path, nil)
	p.post(link.Path+"/", nil, "")
	p.post("/v1"+link.Path, nil, "")
	p.post(link.Path, bytes.NewReader(noise(1)), "").want(t, 500, api.CodeInternal)
	if log := p.log.String(); !strings.Contains(log, "a bug") || strings.Contains(log, link.Path[strings.LastIndex(link.Path, "_"):]) {
		t.Errorf("log:\n%s", log)
	}
}
