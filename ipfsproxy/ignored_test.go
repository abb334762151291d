package ipfsproxy

import (
	"context"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/ipfs/kubo/core/commands"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
)

const (
	filePart  = "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\n" + emptyDir + "\r\n"
	fieldPart = "--b\r\nContent-Disposition: form-data; name=\"colour\"\r\n\r\nred\r\n"
	formEnd   = "--b--\r\n"
)

// refused begins the message of an error about input that would have no effect.
const refused = "request refused: "

// warningsOf returns the warnings, or the body if the request is refused for its unused input.
func warningsOf(w *httptest.ResponseRecorder) string {
	if w.Code != http.StatusOK && strings.Contains(w.Body.String(), refused) {
		return strings.ReplaceAll(w.Body.String(), `\"`, `"`)
	}
	return strings.Join(w.Result().Header.Values("X-Cluster-Warning"), "\n")
}

func requestWith(target, body string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/api/v0/"+target, strings.NewReader(body))
	if strings.HasPrefix(body, "--b") {
		r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
	}
	return r
}

// serveRoute runs a command's parser with a handler that reads its files and succeeds. It returns the warnings.
func serveRoute(t *testing.T, command string, found route, query, body string) string {
	t.Helper()
	s := newSetup(t)
	p := &proxy{deps: Deps{Node: s.node, Spools: spool.InMemory(), Logger: slog.New(slog.DiscardHandler)}, admissions: map[clientKey]admission{}}
	found.run = func(_ *proxy, _ context.Context, c *call, _ *response) error {
		if found.file == "" {
			return nil
		}
		_, err := io.Copy(io.Discard, c.request.Body)
		return err
	}
	r := requestWith(command+"?"+strings.Repeat("arg=a&", len(found.args))+query, body)
	w := httptest.NewRecorder()
	out := newResponseWriter(w, r, p.deps.Spools)
	p.serveCommand(out, r, command, found)
	out.end()
	if w.Code != http.StatusOK && !strings.Contains(warningsOf(w), refused) {
		t.Errorf("%s?%s: %d %s", command, query, w.Code, w.Body)
	}
	return warningsOf(w)
}

func allRoutes() map[string]route {
	all := maps.Clone(routes)
	for name, key := range keyRoutes {
		all[name] = key.route
	}
	return all
}

func TestEveryCommandNamesWhatItIgnores(t *testing.T) {
	for command, found := range allRoutes() {
		body := ""
		if found.file != "" {
			body = filePart + formEnd
		}
		check := func(query, body, want string) {
			t.Helper()
			if got := serveRoute(t, command, found, query, body); !strings.Contains(got, want) || want == "" && got != "" {
				t.Errorf("%s?%s: got the warnings %q, want %q", command, query, got, want)
			}
		}
		check("", body, "")
		check("colour=red", body, `"colour"`)
		check("enc=json&encoding=xml", body, `"encoding"`)
		check("", filePart+fieldPart+formEnd, `"colour"`)
		if found.file == "" {
			check("", `{"colour":"red"}`, `"colour"`)
		}
		kubo, err := commands.Root.Get(strings.Split(command, "/"))
		if err != nil {
			t.Fatal(err)
		}
		for _, option := range kubo.Options {
			for _, name := range option.Names() {
				if name == "inline-limit" {
					name = "inline&" + name
				}
				check(name+"=1", body, "")
			}
		}
		if n := len(kubo.Arguments); n > 0 && kubo.Arguments[n-1].Variadic && found.file == "" {
			check("arg=surplus", body, "")
		} else {
			check("arg=surplus", body, `"surplus"`)
		}
	}
}

func TestIgnoredPinOptions(t *testing.T) {
	for target, want := range map[string]string{
		"pin/add?replication=2&meta-a=b&expire-in=1h&type=direct&arg=" + emptyDir: "",
		"pin/add?replication=2&replication=3&arg=" + emptyDir:                     `"replication"`,
		"pin/add?mode=direct&arg=" + emptyDir:                                     `"mode"`,
		"pin/add?name=a&n=b&arg=" + emptyDir:                                      `"name"`,
		"pin/update?replication=2&arg=" + emptyDir + "&arg=" + emptyFile:          `"replication"`,
		"block/put?pin=true&name=a":                                               `"name"`,
		"add?replication=2&name=a&mode=direct&layout=trickle":                     "",
		"add?pin-update=" + emptyDir:                                              `"pin-update"`,
		"pin/add?replicas=3&arg=" + emptyDir:                                      `"replicas"`,
		"pin/add?replication=3&replication-min=1&arg=" + emptyDir:                 `"replication-min"`,
		"pin/rm?name=a&arg=" + emptyDir:                                           `"name"`,
		"add?expire_in=1h":                                                        `"expire_in"`,
		"add?onlyHash=true":                                                       `"onlyHash"`,
		"add?layout=flat":                                                         `"layout"`,
		"pin/add?mode=recursive&colour=red&arg=" + emptyDir:                       "",
		"dag/import?replication=2":                                                "",
	} {
		s, body := newSetup(t), ""
		if !strings.HasPrefix(target, "pin/") {
			body = filePart + formEnd
		}
		w := httptest.NewRecorder()
		s.server.Config.Handler.ServeHTTP(w, requestWith(target, body))
		if got := warningsOf(w); !strings.Contains(got, want) || strings.Contains(got, refused) != (want != "") {
			t.Errorf("%s: got %q, want a refusal of %q", target, got, want)
		}
	}
}

func TestOptionsInABodyAreRefused(t *testing.T) {
	for target, body := range map[string]string{"add": filePart + fieldPart + formEnd, "add?progress=true": fieldPart + filePart + formEnd,
		"dag/import": filePart + fieldPart + formEnd, "pin/add?arg=" + emptyDir: `{"colour":"red"}`} {
		s := newSetup(t)
		w := httptest.NewRecorder()
		s.server.Config.Handler.ServeHTTP(w, requestWith(target, body))
		if got := warningsOf(w); !strings.Contains(got, refused) || !strings.Contains(got, `"colour"`) {
			t.Errorf("%s: got %q and %s", target, got, w.Body)
		}
	}
}

func TestWarningsOfUploads(t *testing.T) {
	for _, target := range []string{"add", "add?silent=true", "add?progress=true", "dag/import"} {
		s := newSetup(t)
		s.adder.out = []api.AddedOutput{{Name: "f", Cid: api.NewCid(rawCid(t, "f")), Warning: "its own"}}
		w := httptest.NewRecorder()
		s.server.Config.Handler.ServeHTTP(w, requestWith(target, filePart+formEnd))
		if got := warningsOf(w); !strings.Contains(got, "its own") {
			t.Errorf("%s: got the warnings %q and %s", target, got, w.Body)
		}
	}
}
