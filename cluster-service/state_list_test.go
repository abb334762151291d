package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// A list does not have all options of a pin, so it must not replace one.
func TestImportOfAListKeepsExistingPins(t *testing.T) {
	const old, added = "bafkreigaknpexyvxt76zgkitavbwx6ejgfheup5oybpm77f3pxzrvwpfdi", "QmYwAPJzv5CZsnA625s3Xf2nemtYgPpHdWEz79ojWnPbdG"
	dir, file := t.TempDir(), filepath.Join(t.TempDir(), "pins")
	mustRun(t, "init", "--dir", dir, "--private")
	writeFile(t, file, `{"cid":"`+old+`","name":"first","metadata":{"year":2024}}`)
	mustRun(t, "state", "import", "--dir", dir, file)
	writeFile(t, file, "cid;name\r"+old+";\r"+added+";second\r")
	if out := mustRun(t, "state", "import", "--dir", dir, file); !strings.Contains(out, "1 stored, 1 already present") {
		t.Errorf("import printed: %s", out)
	}
	out := mustRun(t, "state", "export", "--dir", dir)
	for _, want := range []string{`"name":"first"`, `"year":"2024"`, `"name":"second"`} {
		if !strings.Contains(out, want) {
			t.Errorf("%s is missing in %s", want, out)
		}
	}
}
