package restapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/testing/refdoc"
	"github.com/holdfast-ipfs/holdfast/restapi"
	"github.com/holdfast-ipfs/holdfast/restapi/fake"
)

const (
	restPage    = "../docs/reference/rest.md"
	openAPIFile = "../openapi.yaml"
)

// response is a recorded HTTP response.
type response struct {
	status      int
	media, body string
}

// first returns the first JSON document of the body.
func (a response) first() (value any, ok bool) {
	err := json.NewDecoder(strings.NewReader(a.body)).Decode(&value)
	return value, err == nil && a.media != "text/plain"
}

func name(r route.Route) string { return r.Method + " " + r.Path }

// example returns the path and query of a route's example request.
func example(r route.Route) string {
	path := strings.NewReplacer("/namespaces/{name}", "/namespaces/acme", "/tokens/{id}", "/tokens/3f9a1c0b7d2e4856", "{webhook}", exampleWebhookID,
		"{follow}", "docs.example.org",
		"{key}", "website", "{label}", "site",
		"/download-links/{id}", "/download-links/0123456789abcdef",
		"{cid}", cidA.String(), "{peer}", peerB.String(), "{name}", "freespace", "{space}/{path}", "ipfs/"+cidA.String()+"/a/b").Replace(template(r.Path))
	path = strings.Replace(path, "{manifest}", exampleManifest, 1)
	if r.Example != "" {
		path += "?" + r.Example
	}
	return path
}

// call sends a route's example request.
func call(t *testing.T, server string, r route.Route) response {
	t.Helper()
	contentType, body := "", ""
	if r.Body != nil {
		contentType, body = r.Body.Media, r.Body.Example
		if contentType == "multipart/form-data" {
			contentType, body = form("hello.txt", "hello")
		}
	}
	req, err := http.NewRequest(r.Method, server+example(r), strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", contentType)
	req.Header.Set("TE", "trailers")
	req.Host = "127.0.0.1:9094" // some responses contain it
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	kind, _, err := mime.ParseMediaType(resp.Header.Get("Content-Type"))
	if err != nil {
		t.Errorf("%s: %v", name(r), err)
	}
	return response{resp.StatusCode, kind, string(data)}
}

// TestPage checks docs/reference/rest.md and openapi.yaml against the route table. The examples are
// real responses and are validated against the OpenAPI document.
func TestPage(t *testing.T) {
	routes := restapi.Routes()
	examples := map[string]response{}
	server := serve(t, exampleService())
	for _, r := range routes {
		examples[name(r)] = call(t, server, r)
	}
	// The HTTP server's authentication serves this route before it reaches restapi.
	examples["POST /token"] = response{http.StatusOK, "application/json", `{"token":"YW5u.2000000000.wXZN0GdOkb9BdFuBdutBr6Esw1N83ZmYHr9Al0-_crQ","expires_at":"2033-05-18T03:33:20Z"}` + "\n"}
	refdoc.File(t, openAPIFile, openAPI(t, routes, examples))
	src, err := os.ReadFile(restPage)
	if err != nil {
		t.Fatal(err)
	}
	const begin = "\n## Routes\n"
	head, _, found := strings.Cut(string(src), begin)
	if !found {
		t.Fatalf("%s has no heading %q", restPage, begin)
	}
	refdoc.File(t, restPage, head+begin+page(t, routes, examples))

	doc := loadOpenAPI(t, openAPIFile)
	for _, r := range routes {
		conforms(t, doc, r, examples[name(r)])
	}
	server = serve(t, answering(nil))
	for _, r := range routes {
		conforms(t, doc, r, call(t, server, r))
	}
}

// Every error code of a route reaches the client with the documented status.
func TestDocumentedErrors(t *testing.T) {
	doc := loadOpenAPI(t, openAPIFile)
	for _, r := range restapi.Routes() {
		for _, code := range r.Errors {
			got := call(t, serve(t, answering(api.Errorf(code, "no"))), r)
			if got.status != code.HTTPStatus() {
				t.Errorf("%s: %s is answered %d %s", name(r), code, got.status, got.body)
			}
			conforms(t, doc, r, got)
		}
	}
}

// Every declared parameter is read by some handler. query.text checks the converse.
func TestParametersAreRead(t *testing.T) {
	files, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	var src strings.Builder
	for _, f := range files {
		if strings.HasSuffix(f.Name(), ".go") && !strings.HasSuffix(f.Name(), "_test.go") {
			data, err := os.ReadFile(f.Name())
			if err != nil {
				t.Fatal(err)
			}
			src.Write(data)
		}
	}
	// A parameter of ops is read by its declaration, if the handler uses that.
	for declared, read := range map[string]string{`\{Name: "([\w-]+)"`: `q\.\w+\("%s"`, `(ops\.\w+)\.Docs\(\)`: `read\(q, %s,|%[1]s\.Read\(`} {
		for _, found := range regexp.MustCompile(declared).FindAllStringSubmatch(src.String(), -1) {
			name := strings.Replace(found[1], "UploadParams", "AddParams", 1) // a subset, which ParseAddQuery reads
			if !regexp.MustCompile(fmt.Sprintf(read, name)).MatchString(src.String()) {
				t.Errorf("nothing reads %s", name)
			}
		}
	}
	server := serve(t, exampleService())
	for _, r := range restapi.Routes() {
		for _, p := range r.All() {
			if p.Kind == route.Text || p.Kind == route.Names || strings.HasPrefix(r.Path, "/upload") {
				continue
			}
			r.Example = p.Name + "=bad"
			if got := call(t, server, r); got.status != http.StatusBadRequest || !strings.Contains(got.body, p.Name) {
				t.Errorf("%s?%s: %d %s", name(r), r.Example, got.status, got.body)
			}
		}
	}
}

func serve(t *testing.T, service *fake.Service) (url string) {
	t.Helper()
	metrics := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4")
		_, _ = io.WriteString(w, "holdfast_pinset_pins 1\n")
	})
	var failure error
	if service.OnID != nil {
		_, failure = service.OnID()
	}
	server := httptest.NewUnstartedServer(restapi.New(service, service, restapi.Config{Metrics: metrics, Observer: service, Tenancy: service, Uploads: fakeUploads{service},
		OrbitDB:  fakeOrbitDB{service},
		Events:   exampleEvents(service),
		Overview: fakeOverview{service, api.HealthHealthy}, Content: fakeContent{service},
		Publications: fakePublications{service},
		Names:        fakeNames{fakeContent{service}},
		Webhooks:     fakeWebhooks{service},
		Follows:      fakeFollows{service},
		Operations:   restapi.Wired(failure),
		AlertHistory: func() []api.AlertRecord { return nil }}))
	server.Config.BaseContext = func(net.Listener) context.Context { // as if the listener had verified a download link
		return route.WithLink(t.Context(), api.DownloadLink{Content: "/ipfs/bafkqaaa", Format: "file", Filename: "freespace"})
	}
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// page generates the part of docs/reference/rest.md below "Routes".
func page(t *testing.T, routes []route.Route, examples map[string]response) string {
	t.Helper()
	var out strings.Builder
	out.WriteString("\n")
	s := newShapes(t)
	for _, r := range routes {
		fmt.Fprintf(&out, "- [%s %s](%s)\n", r.Method, displayPath(r.Path), anchor(r.Method+" "+displayPath(r.Path)))
	}
	var sets []route.Set
	for _, r := range routes {
		fmt.Fprintf(&out, "\n### `%s %s`\n\n%s\n", r.Method, displayPath(r.Path), r.Summary)
		out.WriteString("\n" + describeScope(r) + "\n")
		if own := ownParams(r); len(own) > 0 {
			out.WriteString("\n" + parameters(own))
		}
		var shared []string
		for _, set := range r.Sets {
			shared = append(shared, "["+set.Name+"]("+anchor(set.Name)+")")
			if !slices.ContainsFunc(sets, func(s route.Set) bool { return s.Name == set.Name }) {
				sets = append(sets, set)
			}
		}
		if len(shared) > 0 {
			fmt.Fprintf(&out, "\nShared parameters: %s.\n", strings.Join(shared, ", "))
		}
		out.WriteString("\n" + describeResponses(s, r) + "\n")
		got := examples[name(r)]
		if strings.ContainsRune(got.body, 0) {
			got.body = "(" + got.media + ")\n"
		}
		fmt.Fprintf(&out, "\n```console\n$ curl %s\n%s```\n", curl(r), got.body)
	}
	out.WriteString("\n## Shared parameters\n")
	for _, set := range sets {
		out.WriteString("\n### " + strings.ToUpper(set.Name[:1]) + set.Name[1:] + "\n\n" + parameters(set.Params))
	}
	out.WriteString("\n## Objects\n\nFields marked * may be absent.\n")
	s.schema(reflect.TypeFor[restapi.ErrorBody]())
	for i := 0; i < len(s.order); i++ {
		var rows [][]string
		for _, f := range s.all[s.order[i]].fields {
			label := "`" + f.name + "`"
			if f.optional {
				label += " *"
			}
			kind := s.kind(f.typ)
			if f.null {
				kind += ", or null"
			}
			rows = append(rows, []string{label, kind, f.means})
		}
		out.WriteString("\n### " + s.order[i] + "\n\n" + refdoc.Markdown([]string{"field", "type", "description"}, rows))
	}
	return out.String()
}

// ownParams returns the parameters of a route that are not in a shared set.
func ownParams(r route.Route) []route.Param {
	r.Sets = nil
	return r.All()
}

func describeScope(r route.Route) string {
	switch {
	case r.Scope == route.Public:
		return "Scope: none; the route needs no credentials."
	case r.Scope == route.AnyCredential:
		return "Scope: any."
	case r.OrScope != "":
		return fmt.Sprintf("Scope: `%s` or `%s`.", r.Scope, r.OrScope)
	}
	return fmt.Sprintf("Scope: `%s`.", r.Scope)
}

func parameters(list []route.Param) string {
	var rows [][]string
	for _, p := range list {
		rows = append(rows, []string{"`" + p.Name + "`", string(p.Kind), p.Description})
	}
	return refdoc.Markdown([]string{"parameter", "type", "description"}, rows)
}

// anchor is the link to a heading of the page.
func anchor(heading string) string {
	return "#" + strings.ReplaceAll(regexp.MustCompile(`[^a-z -]`).ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// displayPath formats a path for the page: {space:ipfs|ipns} becomes (ipfs|ipns).
func displayPath(path string) string {
	return template(regexp.MustCompile(`\{\w+:([a-z|]+)\}`).ReplaceAllString(path, "($1)"))
}

func describeResponses(s *shapes, r route.Route) string {
	var kinds, codes []string
	for _, answer := range r.Responses {
		kinds = append(kinds, s.kind(reflect.TypeOf(answer)))
	}
	text := "Response: 204 No Content."
	switch {
	case r.Status != 0:
		text = fmt.Sprintf("Response: %d %s.", r.Status, http.StatusText(r.Status))
	case r.Method == http.MethodPost && r.Path == "/peers": // always fails
		text = ""
	case r.Media == "application/octet-stream":
		text = "Response: an attachment of type `application/octet-stream`."
	case r.Stream:
		text = "Response: one JSON value per line (204 if there are none): " + strings.Join(kinds, " or ") + "."
	case len(kinds) > 0:
		text = "Response: " + strings.Join(kinds, " or ") + "."
	}
	for _, code := range r.Errors {
		codes = append(codes, "`"+string(code)+"`")
	}
	if len(codes) > 0 {
		text += " Errors: " + strings.Join(codes, ", ") + "."
	}
	return strings.TrimSpace(text)
}

func curl(r route.Route) string {
	text := ""
	if r.Method != http.MethodGet && r.Body == nil {
		text = "-X " + r.Method + " "
	}
	if r.Body != nil && strings.HasPrefix(r.Body.Example, "-") {
		text += r.Body.Example + " "
	} else if r.Body != nil {
		text += "-H 'Content-Type: " + r.Body.Media + "' -d '" + r.Body.Example + "' "
	}
	return text + "'http://127.0.0.1:9094" + example(r) + "'"
}

// TestPageOfCodes checks the page's table of error codes.
func TestPageOfCodes(t *testing.T) {
	comments := refdoc.Comments(t, "../api")
	everywhere := []api.Code{api.CodeInvalid, api.CodeUnauthorized, api.CodeForbidden, api.CodeRateLimited, api.CodeUnavailable, api.CodeInternal}
	var rows [][]string
	for _, code := range api.Codes() {
		constant := "Code"
		for word := range strings.SplitSeq(string(code), "_") {
			constant += strings.ToUpper(word[:1]) + word[1:]
		}
		if comments[constant] == "" {
			t.Errorf("%s has no comment", constant)
		}
		label := "`" + string(code) + "`"
		if slices.Contains(everywhere, code) {
			label += " *"
		}
		rows = append(rows, []string{label, fmt.Sprint(code.HTTPStatus()), comments[constant]})
	}
	refdoc.Table(t, restPage, []string{"code", "status", "meaning"}, rows)
}
