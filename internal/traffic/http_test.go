package traffic

import (
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/http/auth"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/recorder"
	"github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
)

func TestWhoPays(t *testing.T) {
	visitor, customer := auth.Unauthenticated(&http.Request{}), api.Caller{Namespace: "a", Token: "1"}
	for name, tc := range map[string]struct {
		by           api.Caller
		method, path string
		names        []string
		want         string
	}{
		"a CID":                    {visitor, "GET", "/", nil, "(unattributed) download"},
		"a domain of an owner":     {visitor, "GET", "/", []string{"example.org", "b-site"}, "b site"},
		"a name that leads on":     {visitor, "GET", "/", []string{"a-site", "b-site"}, "a site"},
		"a peer without passwords": {api.Caller{}, "GET", "/", []string{"b-site"}, "b site"},
		"a token on another site":  {customer, "GET", "/", []string{"b-site"}, "a download"},
		"HEAD":                     {customer, "HEAD", "/", nil, ""},
		"a download":               {customer, "GET", "/api/file", nil, "a download"},
		"a link":                   {customer, "GET", "/api/link", nil, "a link"},
		"a listing":                {customer, "GET", "/api/pins", nil, ""},
		"all namespaces":           {api.Caller{User: "root", Namespace: "*"}, "GET", "/api/file", nil, "default download"},
	} {
		t.Run(name, func(t *testing.T) {
			counter, got := newWorld(t, 1, "a", "b").peers["0"].deps.Counter, map[string]uint64{}
			content := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				for _, name := range tc.names {
					recorder.NoteSite(r.Context(), name)
				}
				switch tc.path {
				case "/api/file":
					recorder.NoteDownload(r.Context())
				case "/api/link":
					recorder.NoteDownload(route.WithLink(r.Context(), api.DownloadLink{}))
				}
				_, _ = io.WriteString(w, "abc")
				_, _ = io.CopyN(w, strings.NewReader("def"), 2)
				counter.Each(func(namespace, source string, bytes uint64) { got[namespace+" "+source] = bytes }) // before the response ends
			})
			handler := counter.Gateway(content)
			if tc.path != "/" {
				handler = counter.Downloads(content, "/api/")
			}
			handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(api.WithCaller(t.Context(), tc.by), tc.method, tc.path, nil))
			want := map[string]uint64{"(unattributed) download": 0}
			if tc.want != "" {
				want[tc.want] = 5
			}
			if !maps.Equal(got, want) {
				t.Errorf("%v, want %v", got, want)
			}
		})
	}
}
