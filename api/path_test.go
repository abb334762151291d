package api_test

import (
	"encoding/json"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/api/apitest"
)

func TestParsePath(t *testing.T) {
	apitest.CheckNames(t, func(text string, resolve func(api.Path) (api.Cid, error)) (api.Cid, error) {
		id, path, err := api.ParsePath(text)
		if err != nil || path == "" {
			return id, err
		}
		if id.Defined() {
			t.Errorf("%q is both %s and %s", text, id, path)
		}
		if _, again, err := api.ParsePath(string(path)); err != nil || again != path {
			t.Errorf("%q is read as %q, and that as %q: %v", text, path, again, err)
		}
		return resolve(path)
	})
}

// ParseCid accepts every form that needs no resolution.
func TestParseCid(t *testing.T) {
	for _, name := range apitest.Names() {
		id, err := api.ParseCid(name.Text)
		if id.String() != name.Cid || (err == nil) != (name.Cid != "") || err != nil && api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("%.100q: %s, %v", name.Text, id, err)
		}
	}
}

func TestNamesInBulkLines(t *testing.T) {
	for _, key := range []string{"cid", "path", "unpin"} {
		apitest.CheckNames(t, func(text string, resolve func(api.Path) (api.Cid, error)) (api.Cid, error) {
			data, err := json.Marshal(map[string]string{key: text})
			if err != nil {
				t.Fatal(err)
			}
			var line api.BulkLine
			if err := line.UnmarshalJSON(data); err != nil || line.Path == "" {
				return line.Cid, err
			}
			return resolve(line.Path)
		})
	}
}

// Parsed paths are canonical: parsing them again changes nothing.
func FuzzParsePath(f *testing.F) {
	for _, name := range apitest.Names() {
		f.Add(name.Text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		id, path, err := api.ParsePath(text)
		if said := id.Defined() || path != ""; said == (err != nil) || id.Defined() && path != "" {
			t.Fatalf("%q: %s, %s, %v", text, id, path, err)
		}
		if _, again, err := api.ParsePath(string(path)); path != "" && (err != nil || again != path) {
			t.Errorf("%q is read as %q, and that as %q: %v", text, path, again, err)
		}
	})
}
