package ipfsproxy

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/spool"
)

func TestOptionsThatAnotherOverrides(t *testing.T) {
	for target, want := range map[string]string{
		"pin/add?replication=3&replication-min=1":          refused + `with replication ("replication-min")`,
		"pin/add?expire-in=1h&expire-at=2100-01-01":        refused + `with expire-at ("expire-in")`,
		"pin/add?recursive=false&max-depth=2":              refused + `"max-depth"`,
		"pin/add?type=direct&max-depth=2":                  refused + `"max-depth"`,
		"pin/add?recursive=true&max-depth=2":               "",
		"pin/add?type=indirect":                            refused + `"type"`,
		"pin/add?type=recursive&r=false":                   refused + `"type"`,
		"pin/add?type=recursive":                           "",
		"add?shard-size=1MiB":                              `"shard-size"`,
		"add?shard-size=1MiB&shard":                        "",
		"add?name=a&pin-name=b":                            `with pin-name ("name")`,
		"add?layout=trickle&t=false":                       refused + `"layout"`,
		"add?layout=trickel":                               refused + `"layout"`,
		"add?layout=trickle&trickle":                       "",
		"add?inline-limit=64":                              `without inline ("inline-limit")`,
		"add?inline-limit=32":                              "",
		"add?inline-limit=64&inline":                       "",
		"add?preserve-mode&mode=0644&preserve-mtime=false": `with mode ("preserve-mode")`,
		"add?preserve-mtime=true&mtime=5":                  `with mtime ("preserve-mtime")`,
		"add?preserve-mode=true&mode=recursive":            "",
	} {
		s, body := newSetup(t), filePart+formEnd
		if strings.HasPrefix(target, "pin/") {
			target, body = target+"&arg="+emptyDir, ""
		}
		w := httptest.NewRecorder()
		s.server.Config.Handler.ServeHTTP(w, requestWith(target, body))
		want, fails := strings.CutPrefix(want, refused)
		if got := warningsOf(w); (w.Code != http.StatusOK) != fails || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %d %s, the warnings %q, want %q", target, w.Code, w.Body, got, want)
		}
	}
}

func TestWarningOfTheNodeReplacesNoneOfAPut(t *testing.T) {
	s := newSetup(t)
	s.node.answer = func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Cluster-Warning", "the node's")
		_, _ = io.WriteString(w, `{"Key":"`+emptyDir+`","Size":4}`)
	}
	w := httptest.NewRecorder()
	s.server.Config.Handler.ServeHTTP(w, requestWith("block/put?pin=true&colour=red", filePart+formEnd))
	if got := warningsOf(w); w.Code != http.StatusOK || !strings.Contains(got, `"colour"`) {
		t.Errorf("%d %s, the warnings %q", w.Code, w.Body, got)
	}
}

// oneName is a Names with one name, which every publication leaves as it is.
type oneName struct {
	Names
	name api.OwnedName
}

func (n oneName) Publish(context.Context, api.NamePublish) (api.OwnedName, error) { return n.name, nil }

func TestPublishSaysWhichTimesItChanges(t *testing.T) {
	for query, want := range map[string]string{
		"":                    "",
		"ttl=1m&lifetime=2h":  "",
		"lifetime=30m":        "ttl is 30m instead of 1h",
		"ttl=0s":              "ttl is 1s instead of 0s",
		"lifetime=1s&ttl=1s":  "lifetime is 5s instead of 1s",
		"lifetime=87600h":     "lifetime is 366d instead of 3650d",
		"lifetime=2h0m0.001s": "",
	} {
		name := api.OwnedName{Label: "www", TTLSeconds: 3600, LifetimeSeconds: 48 * 3600}
		k := &keyring{proxy: &proxy{deps: Deps{Names: oneName{name: name}}}, keys: []ipnsKey{{label: "www", owned: &name}}}
		c, err := parse(requestWith("name/publish?key=www&resolve=false&arg="+emptyDir+"&"+query, ""), keyRoutes["name/publish"].route)
		w := httptest.NewRecorder()
		if err == nil {
			a := &response{w: newResponseWriter(w, c.request, nil), spools: spool.InMemory(), encoding: encodingJSON}
			err = k.publish(t.Context(), c, a)
			a.close()
		}
		if got := warningsOf(w); err != nil || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: %v, the warnings %q, want %q", query, err, got, want)
		}
	}
}

func TestNodeCannotReadAnEndlessSymlink(t *testing.T) {
	s := newSetup(t)
	link := "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\nContent-Type: application/symlink\r\n\r\n"
	s.server.Config.Handler.ServeHTTP(httptest.NewRecorder(), requestWith("files/write?arg=/f", link+strings.Repeat("x", 8<<20)+"\r\n"+formEnd))
	if seen := strings.Join(s.node.seen, "\n"); len(seen) > 3<<20 || !strings.Contains(seen, "symbolic link exceeds") {
		t.Errorf("the node has read %d bytes: %.200s", len(seen), seen)
	}
}
