package restapi_test

import (
	"bufio"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

func warningsOf(resp *http.Response) string {
	return strings.Join(resp.Header.Values("X-Cluster-Warning"), "\n")
}

// warningsFor sends a request, and returns the warnings of the response. A body of unknown length is chunked.
func warningsFor(t *testing.T, method, target string, body io.Reader, header http.Header) string {
	t.Helper()
	req := must(http.NewRequestWithContext(t.Context(), method, target, body))
	req.Header = header
	resp := must(http.DefaultClient.Do(req))
	defer resp.Body.Close()
	return warningsOf(resp)
}

func TestEveryRouteNamesWhatItIgnores(t *testing.T) {
	server := serve(t, exampleService())
	for _, r := range restapi.Routes() {
		check := func(query, body, want string) {
			t.Helper()
			with := r
			with.Example = query
			got := warningsFor(t, r.Method, server+example(with), strings.NewReader(body), nil)
			if !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s?%s %s: got the warnings %q, want %q", name(r), query, body, got, want)
			}
		}
		check(r.Example, "", "")
		check("colour=red", "", `"colour"`)
		check("a=%zz", "", "query string")
		for _, p := range r.All() {
			switch twice := p.Name + "=a&" + p.Name + "=b"; {
			case p.Name == route.NamespaceParam: // a repetition is refused
			case r.Path == "/events" && (p.Name == "type" || p.Name == "cid"):
				check(twice, "", "")
			default:
				check(twice, "", `"`+p.Name+`"`)
			}
			if p.Kind == route.Bool {
				check(p.Name, "", `"`+p.Name+`"`)
			}
		}
		switch {
		case r.Body != nil:
		case strings.HasPrefix(r.Path, "/uploads") && (r.Method == http.MethodPost || r.Method == http.MethodPatch):
			check("", "content", "")
		case r.Scope == route.Public:
			check("", `{"colour":"red"}`, "body")
		default:
			check("", `{"colour":"red"}`, `"colour"`)
		}
	}
}

func TestOptionsInTheBodyOfAPin(t *testing.T) {
	formType, formBody := formWith(map[string]string{"name": "mine"})
	for _, test := range []struct{ contentType, body, want string }{
		{"application/json", `{"name":"mine","replication":3}`, `"name", "replication"`},
		{"application/x-www-form-urlencoded", "\ufeff" + `{"name":"a=b"}`, `("name")`},
		{"application/x-www-form-urlencoded", "name=mine&expire-in=1h", `"expire-in", "name"`},
		{formType, formBody, `"name"`},
		{"text/plain", "mine", "body"},
		{"application/json", `{"name":"` + strings.Repeat("n", 1<<20) + `"}`, "body"},
		{"application/json", " {}\n", ""},
	} {
		var got api.PinRequest
		service := &fake.Service{OnPin: func(r api.PinRequest) (api.PinResult, error) { got = r; return api.PinResult{Warning: "its own"}, nil }}
		resp, _ := ask(t, service, "POST", "/pins/"+cidA.String(), test.contentType, test.body)
		warnings, own := strings.CutSuffix(warningsOf(resp), "its own")
		if resp.StatusCode != 200 || got.Options.Name != "" || !own || !strings.Contains(warnings, test.want) || (warnings == "") != (test.want == "") {
			t.Errorf("%.40s: %s, pinned with %+v, warnings %q", test.body, resp.Status, got.Options, warningsOf(resp))
		}
	}
	target := serve(t, exampleService()) + "/pins/" + cidA.String()
	for body, want := range map[string]bool{"": false, `{"name":"mine"}`: true} {
		if got := warningsFor(t, "POST", target, io.MultiReader(strings.NewReader(body)), nil); strings.Contains(got, `"name"`) != want || !want && got != "" {
			t.Errorf("the chunked body %q: %q", body, got)
		}
	}
}

// formWith returns a form with a file, followed by fields.
func formWith(fields map[string]string) (contentType, body string) {
	var text strings.Builder
	w := multipart.NewWriter(&text)
	must(io.WriteString(must(w.CreateFormFile("file", "f")), "content"))
	for name, value := range fields {
		must(io.WriteString(must(w.CreateFormField(name)), value))
	}
	_ = w.Close() // a strings.Builder does not fail
	return w.FormDataContentType(), text.String()
}

func TestFormFieldsOfAnAdd(t *testing.T) {
	service := &fake.Service{OnAdd: func(upload *multipart.Reader, _ api.AddParams, emit func(api.AddedOutput) error) error {
		if err := emit(api.AddedOutput{Name: "f", Bytes: 1}); err != nil {
			return err
		}
		for _, err := upload.NextPart(); err == nil; _, err = upload.NextPart() {
		}
		return emit(api.AddedOutput{Name: "f", Cid: cidA, Warning: "its own"})
	}}
	for _, query := range []string{"", "?progress=true", "?stream-channels=false"} {
		contentType, body := formWith(map[string]string{"name": "mine"})
		resp, got := ask(t, service, "POST", "/add"+query, contentType, body)
		if resp.StatusCode != 200 || !strings.Contains(got, `\"name\"`) || !strings.Contains(got, "its own") {
			t.Errorf("%s: %s %s", query, resp.Status, got)
		}
		contentType, body = formWith(map[string]string{"file": "text as a file"})
		if _, got := ask(t, service, "POST", "/add"+query, contentType, body); !strings.Contains(got, `"warning":"its own"`) {
			t.Errorf("%s, with text in the field file: %s", query, got)
		}
	}
}

func TestWarningsAreShortText(t *testing.T) {
	query := url.Values{"a\r\nSet-Cookie: \x1b[2J\xff": {"1"}}
	for i := range 200 {
		query.Set(fmt.Sprint("b", i, strings.Repeat("\x00é", 100)), "1")
		query[fmt.Sprint("meta-", i, strings.Repeat("\x00", 20))] = []string{"1", "2"}
	}
	service := &fake.Service{OnPin: func(api.PinRequest) (api.PinResult, error) {
		return api.PinResult{Warning: "its\x00own " + strings.Repeat("é", 5000)}, nil
	}}
	resp, _ := ask(t, service, "POST", "/pins/"+cidA.String()+"?protect&"+query.Encode(), "", `{"`+strings.Repeat("k", 5000)+`":1}`)
	got := warningsOf(resp)
	if resp.StatusCode != 200 || len(got) > 2100 || !strings.Contains(got, `"a\r\nSet-Cookie: \x1b[2J\xff"`) || !strings.Contains(got, "its own") {
		t.Errorf("%s, %d bytes: %q", resp.Status, len(got), got)
	}
}

// The Go client sends its namespace and consistency to every route.
func TestParametersOfEveryRequest(t *testing.T) {
	target := serve(t, exampleService()) + "/version?namespace=default&consistent=true&wait-index=1"
	if got := warningsFor(t, "GET", target, nil, http.Header{"X-Stream-End": {"true"}}); got != "" {
		t.Errorf("the Go client gets %q", got)
	}
	if got := warningsFor(t, "GET", target, nil, nil); !strings.Contains(got, `"consistent", "namespace", "wait-index"`) {
		t.Errorf("another client gets %q", got)
	}
}

func TestOptionsOfAnUnpinLine(t *testing.T) {
	body := fmt.Sprintf(`{"unpin":%[1]q,"name":"stage","priority":"high","Force":true}`+"\n"+`{"unpin":%[1]q,"force":true}`, cidA)
	_, got := ask(t, &fake.Service{OnBulk: echo(nil)}, "POST", "/pins", "application/x-ndjson", body)
	if first, second, _ := strings.Cut(got, "\n"); !strings.Contains(first, `(\"priority\")`) || strings.Contains(first, "Force") || strings.Contains(second, "warning") {
		t.Error(got)
	}
}

func TestLongBulkLineIsRefusedAtTheLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service := &fake.Service{OnBulk: echo(nil)}
		reader, writer := io.Pipe()
		go io.WriteString(writer, strings.Repeat("x", 2*api.MaxBulkLine))
		resp := bulkConversation(t, restapi.New(service, service, restapi.Config{}), reader)
		defer resp.Body.Close()
		in := bufio.NewReader(resp.Body)
		if line, err := in.ReadString('\n'); err != nil || !strings.Contains(line, "too_large") {
			t.Fatalf("%q %v", line, err)
		}
		fmt.Fprintf(writer, "%s\nno JSON", strings.Repeat("x", 2*api.MaxBulkLine))
		writer.Close()
		if rest, err := io.ReadAll(in); err != nil || strings.Count(string(rest), "\n") != 1 || !strings.Contains(string(rest), `"line":2`) {
			t.Errorf("%q %v", rest, err)
		}
	})
}
