//go:build e2e && linux

package packages

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/version"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// TestGoInstall installs a tagged release without a network. Git reads this module from a local
// repository, and the module cache serves as the proxy for the others.
func TestGoInstall(t *testing.T) {
	t.Parallel()
	needTools(t, "git")
	needNamespaces(t)
	repository, bin, cache := snapshot(t), t.TempDir(), t.TempDir()
	sh(t, root, "go mod download")
	sh(t, t.TempDir(), `unshare --net sh -ec "$INSTALL"`,
		"INSTALL="+documented(t, "### go install"),
		"GOBIN="+bin, "GOMODCACHE="+cache, "GOSUMDB=off", "GONOPROXY="+module,
		"GOPROXY=file://"+sh(t, root, "go env GOMODCACHE")+"/cache/download",
		// With -trimpath the dependencies come from the build cache, although their directory is new.
		fixture.QuickBuild()+" -trimpath -modcacherw", "GOGC=400",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+module)

	// A module zip leaves out some files, and the compiler does not notice one missing from an embedded directory.
	embedded := sh(t, root, `go list -f '{{range .EmbedFiles}}{{$.ImportPath}}/{{.}}{{"\n"}}{{end}}' ./...`)
	if embedded == "" {
		t.Error("no embedded files were listed")
	}
	for _, file := range strings.Fields(embedded) {
		file = strings.TrimPrefix(file, module)
		if read(t, filepath.Join(cache, module+"@"+tag, file)) != read(t, filepath.Join(root, file)) {
			t.Errorf("%s differs in the module zip", file)
		}
	}
	inScratchRoot(t, bin, "goinstall.sh", map[string]string{"VERSION": version.Version + " (" + tag + ")"})
}
