package restapi_test

import (
	"bufio"
	"encoding/json"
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

// refused begins the message of an error about input that would have no effect.
const refused = "request refused: "

// warningsFor sends a request, and returns the warnings of the response, or its message if it is refused for its
// unused input. A body of unknown length is chunked.
func warningsFor(t *testing.T, method, target string, body io.Reader, header http.Header) string {
	t.Helper()
	req := must(http.NewRequestWithContext(t.Context(), method, target, body))
	req.Header = header
	resp := must(http.DefaultClient.Do(req))
	defer resp.Body.Close()
	var failure struct{ Message string }
	if resp.StatusCode == 400 && json.NewDecoder(resp.Body).Decode(&failure) == nil &&
		(strings.HasPrefix(failure.Message, refused) || strings.HasPrefix(failure.Message, "invalid query string")) {
		return failure.Message
	}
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
			writes := r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions
			if writes && r.Scope != route.Public && strings.HasPrefix(want, `"`) && !strings.HasPrefix(got, refused) {
				t.Errorf("%s?%s %s is not refused", name(r), query, body)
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
		case strings.HasPrefix(r.Path, "/uploads") && (r.Method == http.MethodPost || r.Method == http.MethodPatch),
			r.Path == "/peers" && r.Method == http.MethodPost:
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
		pinned := false
		service := &fake.Service{OnPin: func(api.PinRequest) (api.PinResult, error) { pinned = true; return api.PinResult{}, nil }}
		resp, got := ask(t, service, "POST", "/pins/"+cidA.String(), test.contentType, test.body)
		if pinned != (test.want == "") || (resp.StatusCode == 400) == pinned || !strings.Contains(strings.ReplaceAll(got, `\"`, `"`), test.want) {
			t.Errorf("%.40s: %s %s, pinned: %t", test.body, resp.Status, got, pinned)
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
		for {
			if _, err := upload.NextPart(); err == io.EOF {
				return emit(api.AddedOutput{Name: "f", Cid: cidA})
			} else if err != nil {
				return err
			}
		}
	}}
	for _, query := range []string{"", "?progress=true", "?stream-channels=false"} {
		contentType, body := formWith(map[string]string{"name": "mine"})
		if resp, got := ask(t, service, "POST", "/add"+query, contentType, body); resp.StatusCode != 400 || !strings.Contains(got, `\"name\"`) {
			t.Errorf("%s: %s %s", query, resp.Status, got)
		}
		contentType, body = formWith(map[string]string{"file": "text as a file"})
		if resp, got := ask(t, service, "POST", "/add"+query, contentType, body); resp.StatusCode != 200 {
			t.Errorf("%s, with text in the field file: %s", query, got)
		}
		lone := "--b\r\nContent-Disposition: form-data; name=\"report\"\r\n\r\ntext\r\n--b--\r\n"
		if resp, got := ask(t, service, "POST", "/add"+query, "multipart/form-data; boundary=b", lone); resp.StatusCode != 200 {
			t.Errorf("%s, with only a field: %s", query, got)
		}
	}
}

// A listing that ignored a filter would name pins that the caller did not select.
func TestMisspeltFilterFailsAListing(t *testing.T) {
	server := serve(t, exampleService())
	for target, want := range map[string]bool{"/allocations?nmae=a": true, "/pins?filter=pinned&filter=error": true, "/allocations?_=1": false, "/id?a=b": false} {
		if got := warningsFor(t, "GET", server+target, nil, nil); strings.HasPrefix(got, refused) != want {
			t.Errorf("%s: %q", target, got)
		}
	}
}

func TestWarningsAreShortText(t *testing.T) {
	query := url.Values{"a\r\nSet-Cookie: \x1b[2J\xff": {"1"}}
	for i := range 200 {
		query.Set(fmt.Sprint("b", i, strings.Repeat("\x00é", 100)), "1")
		query[fmt.Sprint("meta-", i, strings.Repeat("\x00", 20))] = []string{"1", "2"}
	}
	for method, path := range map[string]string{"GET": "/id", "POST": "/pins/" + cidA.String()} {
		got := warningsFor(t, method, serve(t, exampleService())+path+"?protect&"+query.Encode(), strings.NewReader(`{"`+strings.Repeat("k", 5000)+`":1}`), nil)
		if len(got) > 2100 || !strings.Contains(got, `"a\r\nSet-Cookie: \x1b[2J\xff"`) {
			t.Errorf("%s, %d bytes: %q", path, len(got), got)
		}
	}
	service := &fake.Service{OnPin: func(api.PinRequest) (api.PinResult, error) {
		return api.PinResult{Warning: "its\x00own " + strings.Repeat("é", 5000)}, nil
	}}
	resp, _ := ask(t, service, "POST", "/pins/"+cidA.String(), "", "")
	if got := warningsOf(resp); resp.StatusCode != 200 || len(got) > 2100 || !strings.Contains(got, "its own") {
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
	if first, second, _ := strings.Cut(got, "\n"); !strings.Contains(first, `(\"priority\")`) || !strings.Contains(first, `"error"`) ||
		strings.Contains(first, "Force") || strings.Contains(second, `"error"`) {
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
