//go:build platforms

package platforms

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// supported are the platforms besides linux/amd64, on which everything else is tested.
var supported = []string{"linux/arm64", "linux/arm", "linux/386", "darwin/arm64", "freebsd/amd64", "windows/amd64"}

// pkg is the part of the output of 'go list' that type checking needs.
type pkg struct {
	ImportPath, Dir string
	GoFiles         []string
	ImportMap       map[string]string
	DepOnly         bool
	Standard        bool
}

// TestPlatforms type-checks this module for each platform, which costs a small part of a
// cross-compilation. It skips the function bodies of dependencies unless PLATFORMS_DEPS is set.
func TestPlatforms(t *testing.T) {
	for _, platform := range supported {
		t.Run(platform, func(t *testing.T) {
			system, arch, _ := strings.Cut(platform, "/")
			checked := map[string]*types.Package{"unsafe": types.Unsafe}
			files := token.NewFileSet()
			for _, p := range list(t, system, arch) {
				if checked[p.ImportPath] == nil {
					checked[p.ImportPath] = check(t, files, p, arch, checked)
				}
			}
		})
	}
}

// list returns the packages of this module and their dependencies, each after those it imports.
func list(t *testing.T, system, arch string) (all []pkg) {
	t.Helper()
	packages := "./..."
	if system == "windows" { // only the client is released for it
		packages = "./cluster-ctl"
	}
	cmd := exec.CommandContext(t.Context(), "go", "list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly,Standard", packages)
	cmd.Dir, cmd.Stderr = "../..", t.Output()
	cmd.Env = append(os.Environ(), "GOOS="+system, "GOARCH="+arch, "CGO_ENABLED=0")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p pkg
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

type importer func(path string) (*types.Package, error)

func (i importer) Import(path string) (*types.Package, error) { return i(path) }

func check(t *testing.T, files *token.FileSet, p pkg, arch string, checked map[string]*types.Package) *types.Package {
	t.Helper()
	var syntax []*ast.File
	for _, name := range p.GoFiles {
		file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		syntax = append(syntax, file)
	}
	config := types.Config{
		Sizes:            types.SizesFor("gc", arch),
		IgnoreFuncBodies: p.Standard || p.DepOnly && os.Getenv("PLATFORMS_DEPS") == "",
		Error:            func(err error) { t.Error(err) },
		Importer: importer(func(path string) (*types.Package, error) {
			if vendored, ok := p.ImportMap[path]; ok {
				path = vendored
			}
			if checked[path] == nil {
				return nil, fmt.Errorf("package %s is not listed", path)
			}
			return checked[path], nil
		}),
	}
	result, _ := config.Check(p.ImportPath, files, syntax, nil) // Error has reported each one
	return result
}
