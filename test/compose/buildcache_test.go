//go:build e2e

package compose

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// goWithCache is the stand-in's go command. The Dockerfile mounts a volume on GOCACHE, so only a running build can
// fill that.
const goWithCache = `#!/bin/sh
[ "$1" != build ] || cp -Ru /compiled/. "$GOCACHE"
GOGC=400 GOMEMLIMIT=4GiB exec /usr/local/go/bin/go "$@"
`

// compiledPackages adds this machine's build cache for both programs, which saves compiling Kubo a second time. Go uses
// an entry only if the sources and flags in the image are the same.
func (a archive) compiledPackages() error {
	out, err := command(context.Background(), root, []string{"CGO_ENABLED=0"},
		"go", "list", "-trimpath", "-gcflags=all=-dwarf=false", "-deps", "-export", "-f", "{{.Export}}", "./cluster-service", "./cluster-ctl")
	if err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	outputs, cache := map[string]bool{}, ""
	for path := range strings.Lines(out) {
		if path = strings.TrimSpace(path); path != "" {
			outputs[filepath.Base(path)], cache = true, filepath.Dir(filepath.Dir(path))
		}
	}
	err = a.tree(cache, "/compiled", func(path string) bool { return outputs[filepath.Base(path)] || outputs[outputOf(path)] })
	if err != nil {
		return err
	}
	if err := a.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: "usr/bin/go", Mode: 0o755, Size: int64(len(goWithCache))}); err != nil {
		return err
	}
	_, err = io.WriteString(a, goWithCache)
	return err
}

// outputOf returns the name of the file that an index entry of the build cache refers to, or "" for any other file.
func outputOf(path string) string {
	if !strings.HasSuffix(path, "-a") {
		return ""
	}
	entry, _ := os.ReadFile(path) // without an entry, Go compiles the package
	var action, output string
	if _, err := fmt.Sscanf(string(entry), "v1 %s %s", &action, &output); err != nil {
		return ""
	}
	return output + "-d"
}
