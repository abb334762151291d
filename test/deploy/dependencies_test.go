package deploy

import (
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
	"golang.org/x/mod/semver"
)

func readText(t *testing.T, path string) string {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func readModule(t *testing.T, path string) *modfile.File {
	t.Helper()
	file, err := modfile.ParseLax(path, []byte(readText(t, path)), nil)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func requiredVersion(t *testing.T, file *modfile.File, module string) string {
	t.Helper()
	for _, r := range file.Require {
		if r.Mod.Path == module {
			return r.Mod.Version
		}
	}
	t.Fatalf("%s does not require %s", file.Module.Mod.Path, module)
	return ""
}

// The versions that Kubo requires lack fixes.
func TestNetworkModulesAreNewerThanKubos(t *testing.T) {
	path, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.GoMod}}", "github.com/ipfs/kubo").Output()
	if err != nil {
		t.Fatal(err)
	}
	holdfast, kubo := readModule(t, filepath.Join(root, "go.mod")), readModule(t, strings.TrimSpace(string(path)))
	for _, module := range []string{"github.com/libp2p/go-libp2p", "github.com/libp2p/go-libp2p-kad-dht"} {
		if ours, theirs := requiredVersion(t, holdfast, module), requiredVersion(t, kubo, module); semver.Compare(ours, theirs) <= 0 {
			t.Errorf("%s is at %s; want a newer version than Kubo's %s", module, ours, theirs)
		}
	}
}

func TestImageHasAPatchOfOurGo(t *testing.T) {
	found := regexp.MustCompile(`(?m)^ARG GO_VERSION=(\d+\.\d+\.\d+)\nFROM .*golang:\$\{GO_VERSION\}`).
		FindStringSubmatch(readText(t, filepath.Join(root, "Dockerfile")))
	if found == nil {
		t.Fatal("the Dockerfile does not build with a GO_VERSION that names a patch")
	}
	image, oldest := "go"+found[1], "go"+readModule(t, filepath.Join(root, "go.mod")).Go.Version
	if version.Lang(image) != version.Lang(oldest) || version.Compare(image, oldest) < 0 {
		t.Errorf("the image is built with %s; want %s or a later patch", image, oldest)
	}
}

func TestWorkflowChecksAdvisories(t *testing.T) {
	step := regexp.MustCompile(`(?m)^[ -]*run: [^#\n]*govulncheck\S* \./cluster-service \./cluster-ctl`)
	if !step.MatchString(readText(t, filepath.Join(root, ".github/workflows/ci.yml"))) {
		t.Error("no step runs govulncheck on both programs")
	}
}
