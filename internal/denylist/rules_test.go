package denylist

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
)

func TestRuleOrderAndHints(t *testing.T) {
	dir := file(cid.DagProtobuf, "dir")
	hashed, err := multihash.Sum([]byte(dir.Hash().B58String()), multihash.SHA2_256, -1)
	if err != nil {
		t.Fatal(err)
	}
	expand := strings.NewReplacer("/D", "/"+dir.String(), "//H", "//"+hashed.B58String()).Replace
	for list, paths := range map[string]map[string]int{
		"/ipfs/D/*\n!/ipfs/D":                 {"/ipfs/D": 0, "/ipfs/D/": 0, "/ipfs/D/bad.txt": 410, "/ipld/D/bad.txt": 410},
		"/ipfs/D/*\n!/ipfs/D\n!/ipfs/D/ok*":   {"/ipfs/D/ok/file": 0, "/ipfs/D/bad.txt": 410},
		"/ipfs/D/bad.txt\n!/ipfs/D":           {"/ipfs/D/bad.txt": 410, "/ipfs/D/other": 0},
		"/ipfs/D/bad.txt\n!//H":               {"/ipfs/D/bad.txt": 410},
		"/ipfs/D/bad.txt\n!/ipfs/D/*":         {"/ipfs/D/bad.txt": 0},
		"/ipfs/D\n!/ipfs/D":                   {"/ipfs/D/file": 0},
		"!/ipfs/D/file\n/ipfs/D":              {"/ipfs/D/file": 410},
		"/ipns/a.example/*\n!/ipns/a.example": {"/ipns/a.example": 0, "/ipns/a.example/page": 410},
		"/ipfs/D/ipld/file":                   {"/ipfs/D/ipld/file": 410, "/ipfs/D/ipfs/file": 0},
		"/ipld/D/file":                        {"/ipfs/D/file": 410},
		"/secret*\n!/ipfs/D/secret/ok":        {"/ipfs/D": 0, "/ipfs/D/secret/file": 410, "/ipns/a.example/secrets": 410, "/ipfs/D/secret/ok": 0, "/mfs/dir/secret": 0},
		"/ipfs/D why:a=b gateway_status:451":  {"/ipfs/D": 451},
		"/ipfs/D gateway_status=451":          {"/ipfs/D": 451},
		"/ipfs/D gateway_status:200 remark":   {"/ipfs/D": 410},
		"hints:\n  gateway_status: 451\n  other: [1]\n---\n/ipfs/D/a\n/ipfs/D/b gateway_status:403": {"/ipfs/D/a": 451, "/ipfs/D/b": 403},
	} {
		l, _ := open(t, expand(list))
		for path, want := range paths {
			if got := status(l.Path(expand(path))); got != want {
				t.Errorf("list %q, %s: %d, want %d", list, path, got, want)
			}
		}
	}
}

func TestFilesInSubdirectories(t *testing.T) {
	dir := t.TempDir()
	var all []string
	for _, name := range []string{"a.deny", "more/b.deny", "z.deny", "..2026/a.deny", "more/notes.txt"} {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		write(t, path, "")
		all = append(all, path)
	}
	if got, err := Files(dir); err != nil || !slices.Equal(got, all[:3]) {
		t.Errorf("%q, %v", got, err)
	}
}

func TestListsSavedOnWindows(t *testing.T) {
	for _, text := range []string{"author: Jos\xe9\n---\n/ipns/a.example\n", "\ufeff# first file\n\ufeff/ipns/a.example\n"} {
		r := newRules()
		if problems, err := r.add("list.deny", []byte(text)); err != nil || len(problems) > 0 || len(r.plain) != 1 {
			t.Errorf("%q: %d rules, %v, %v", text, len(r.plain), problems, err)
		}
	}
}
