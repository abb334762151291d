package dashboard

import (
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"io/fs"
	"path"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

//go:embed templates static
var embedded embed.FS

// assets holds the parsed templates and the static files.
type assets struct {
	pages   map[string]*template.Template // by file name without extension
	static  map[string][]byte
	version string // changes with the static files
}

// loadAssets parses the embedded files. It panics if one is invalid, which any test of a page detects.
func loadAssets() *assets {
	a := &assets{pages: map[string]*template.Template{}, static: map[string][]byte{}}
	shared := template.Must(template.New("layout.html").Funcs(templateFuncs()).
		ParseFS(embedded, "templates/layout.html", "templates/parts.html"))
	digest := sha256.New()
	err := fs.WalkDir(embedded, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.IsDir():
		case path.Dir(name) == "static":
			a.static[entry.Name()], err = embedded.ReadFile(name)
			digest.Write(a.static[entry.Name()])
		case shared.Lookup(entry.Name()) == nil:
			a.pages[strings.TrimSuffix(entry.Name(), ".html")], err = template.Must(shared.Clone()).ParseFS(embedded, name)
		}
		return err
	})
	if err != nil {
		panic(err)
	}
	a.version = hex.EncodeToString(digest.Sum(nil)[:6])
	return a
}

// asset serves a static file. It may be cached if its URL names this version.
func (v *request) asset() error {
	name := v.r.PathValue("name")
	data, ok := v.assets().static[name]
	if !ok {
		return api.Errorf(api.CodeNotFound, "there is no such file")
	}
	types := map[string]string{".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml"}
	v.w.Header().Set("Content-Type", types[path.Ext(name)])
	if v.query.Get("v") == v.assets().version {
		v.w.Header().Set("Cache-Control", "max-age=31536000, immutable")
	}
	_, _ = v.w.Write(data) // fails only if the browser has disconnected
	return nil
}
