//go:build e2e

package release

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

const root = "../.."

func releaseSource(t *testing.T) string { return filepath.Join(fixture.Release(t), "src") }

// requireAll fails for each name of a release that is missing now, unless that is intended.
func requireAll(t *testing.T, what string, before, now []string) {
	t.Helper()
	present := map[string]bool{}
	for _, name := range now {
		present[strings.TrimSpace(name)] = true
	}
	var breaks []string
	for _, name := range before {
		if name = strings.TrimSpace(name); !present[name] {
			breaks = append(breaks, name)
		}
	}
	requireIntended(t, what, breaks)
}

// requireIntended compares the breaks of one kind with those in testdata/breaks.txt.
func requireIntended(t *testing.T, what string, breaks []string) {
	t.Helper()
	intended := matches(t, "testdata/breaks.txt", "(?m)^"+regexp.QuoteMeta(what)+": (.+)$")
	for _, name := range breaks {
		if !slices.Contains(intended, name) {
			t.Errorf("this is gone or changed, and is not in testdata/breaks.txt:\n%s: %s", what, name)
		}
	}
	for _, name := range intended {
		if !slices.Contains(breaks, name) {
			t.Errorf("this is as in the release; remove it from testdata/breaks.txt:\n%s: %s", what, name)
		}
	}
}

// matches returns the first group of each match in a file.
func matches(t *testing.T, path, pattern string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, found := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		out = append(out, string(found[1]))
	}
	return out
}

// TestNames compares reference pages. Each is generated from the code's own table,
// and a test of that package fails if the page is out of date.
func TestNames(t *testing.T) {
	for _, page := range []struct{ what, path, pattern string }{
		{"setting, variable and default", "docs/reference/settings.md", "(?m)^\\| (`[^|]+` \\| `CLUSTER_[^|]+ \\| [^|]+) \\|"},
		{"metric, type and labels", "docs/reference/metrics.md", "(?m)^\\| (`holdfast_[^|]+ \\| [^|]+ \\| [^|]+) \\|"},
		{"RPC method", "docs/reference/protocols.md", "(?m)^\\| `([A-Z]\\w+\\.\\w+)` \\|"},
		{"route of the Pinning Service API", "docs/reference/pinsvc.md", "((?:GET|POST|DELETE) /[\\w/{}]+)"},
		{"alert", "api/alert.go", `Alert\w+\s+= "(\w+)"`},
		{"Prometheus alert", "deploy/prometheus/alerts.yml", `- alert: (\w+)`},
	} {
		before := matches(t, filepath.Join(releaseSource(t), page.path), page.pattern)
		if len(before) == 0 {
			t.Errorf("found no %s in %s", page.what, page.path)
		}
		requireAll(t, page.what, before, matches(t, filepath.Join(root, page.path), page.pattern))
	}
}

// The programs still read each variable that the release's programs read and its manual names.
func TestEnvironmentVariables(t *testing.T) {
	variables := func(dir, extension, quote string) (out []string) {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err == nil && strings.HasSuffix(path, extension) && !strings.HasSuffix(path, "_test.go") {
				out = append(out, matches(t, path, quote+`((?:CLUSTER|IPFS|HOLDFAST)_[A-Z0-9_]+)`+quote)...)
			}
			return err
		})
		if err != nil || len(out) == 0 {
			t.Fatalf("%d variables in %s: %v", len(out), dir, err)
		}
		return out
	}
	documented := variables(filepath.Join(releaseSource(t), "docs"), ".md", "")
	before := slices.DeleteFunc(variables(releaseSource(t), ".go", `"`), func(name string) bool { return !slices.Contains(documented, name) })
	requireAll(t, "environment variable", before, variables(root, ".go", `"`))
}

func TestRoutes(t *testing.T) {
	requireAll(t, "REST API", restNames(t, releaseSource(t)), restNames(t, root))
}

// restNames lists the routes, parameters, status codes and JSON fields of openapi.yaml.
func restNames(t *testing.T, dir string) []string {
	t.Helper()
	spec, err := openapi3.NewLoader().LoadFromFile(filepath.Join(dir, "openapi.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for path, item := range spec.Paths.Map() {
		for method, operation := range item.Operations() {
			for _, p := range operation.Parameters {
				out = append(out, method+" "+path+" parameter "+p.Value.Name)
			}
			for status := range operation.Responses.Map() {
				out = append(out, method+" "+path+" status "+status)
			}
		}
	}
	for name, schema := range spec.Components.Schemas {
		for field, property := range schema.Value.Properties {
			out = append(out, name+"."+field+" of type "+strings.Join(property.Value.Type.Slice(), ","))
		}
	}
	if len(out) < 100 {
		t.Fatalf("only %d names in the openapi.yaml of %s", len(out), dir)
	}
	return out
}

func TestCommandsAndFlags(t *testing.T) {
	release, now := fixture.Release(t), os.Getenv("E2E_BIN")
	if now == "" {
		now = t.TempDir()
		build := exec.CommandContext(t.Context(), "go", "build", "-ldflags", "-s -w", "-o", now+"/", "./cluster-service", "./cluster-ctl")
		build.Dir = root
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	for _, program := range []string{"cluster-service", "cluster-ctl"} {
		old := helpNames(t, filepath.Join(release, "bin", program), nil)
		if len(old) < 50 {
			t.Fatalf("only %d names in the help of %s", len(old), program)
		}
		requireAll(t, program, old, helpNames(t, filepath.Join(now, program), nil))
	}
}

var (
	commandLine = regexp.MustCompile(`^   ([a-z][a-z-]*(?:, [a-z-]+)*)  `)
	flagName    = regexp.MustCompile(`(?:^|, )(--?[a-zA-Z][\w-]*)`)
)

// helpNames lists the subcommands and flags below a command, with their aliases.
func helpNames(t *testing.T, program string, command []string) []string {
	t.Helper()
	help, err := exec.CommandContext(t.Context(), program, append(slices.Clone(command), "--help")...).Output()
	if err != nil {
		t.Fatalf("%s %v --help: %v", program, command, err)
	}
	var out []string
	prefix, section := strings.Join(command, " ")+" ", ""
	for line := range strings.Lines(string(help)) {
		switch found := commandLine.FindStringSubmatch(line); {
		case line != "\n" && !strings.HasPrefix(line, " "):
			section = line
		case strings.Contains(section, "COMMANDS") && found != nil:
			names := strings.Split(found[1], ", ")
			for _, name := range names {
				out = append(out, prefix+name)
			}
			if names[0] != "help" {
				out = append(out, helpNames(t, program, append(slices.Clone(command), names[0]))...)
			}
		case strings.Contains(section, "OPTIONS") && strings.HasPrefix(line, "   -"):
			names, _, _ := strings.Cut(strings.TrimSpace(line), "  ")
			for _, flag := range flagName.FindAllStringSubmatch(names, -1) {
				out = append(out, prefix+flag[1])
			}
		}
	}
	return out
}
