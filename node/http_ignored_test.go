package node

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core/commands"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
)

func TestEveryCommandNamesWhatItIgnores(t *testing.T) {
	n := start(t, testConfig(t))
	check := func(target, body, want string) {
		t.Helper()
		r := httptest.NewRequest(http.MethodPost, kuborpc.Root+"/"+target, strings.NewReader(body))
		r.Header.Set("Origin", "http://other.example") // so that Kubo runs nothing
		if strings.HasPrefix(body, "--b") {
			r.Header.Set("Content-Type", "multipart/form-data; boundary=b")
		}
		w := httptest.NewRecorder()
		n.RPC().ServeHTTP(w, r)
		got := strings.Join(w.Header().Values("X-Cluster-Warning"), "\n")
		if w.Code != http.StatusForbidden || !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: status %d, the warnings %q, want %q", target, w.Code, got, want)
		}
	}
	tree("", commands.Root, true, func(name string, c *cmds.Command, _ bool) {
		if call, ok := resolve(name); !ok || call.By != kuborpc.Node {
			return
		}
		check(name+"?encoding=json&offline&stream-channels=true", "", "")
		check(name+"?colour=red", "", `"colour"`)
		check(name+"?enc=json&encoding=xml", "", `"encoding"`)
		check(name, `{"colour":"red"}`, `"colour"`)
		for _, option := range c.Options {
			for _, spelling := range option.Names() {
				check(name+"?"+spelling+"=false", "", "")
			}
		}
	})
	const form = "--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"f\"\r\n\r\ntext\r\n--b--\r\n"
	check("files/stat?arg=/&arg=/surplus", "", `("/surplus")`)
	check("files/write?arg=/f&arg=/surplus", form, `("/surplus")`)
	check("files/write?arg=/f", form, "")
	check("files/mkdir?arg=/d&flush=false&p=true&parents=true", "", "")
	check("files/mkdir?arg=/d", form, `"file"`)
	check("cat?arg=a&arg=b", form, "")
	check("dag/import?pin-roots=false&name=mine", form, `"name"`)
}
