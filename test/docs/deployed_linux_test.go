//go:build e2e

package docs

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

func TestCommandsOfPages(t *testing.T) {
	t.Parallel()
	pages := slices.DeleteFunc(pagesWithCommands(t, root), func(page string) bool { return slices.Contains(devPages, page) })
	if len(pages) < 10 {
		t.Fatalf("only %v have commands", pages)
	}
	runDeployedPages(t, root, pages)
}

// runDeployedPages runs the sh blocks of each page in one shell, as an administrator of public
// peers behind nginx. Each request reaches another peer.
func runDeployedPages(t *testing.T, tree string, pages []string) {
	d := fixture.Start(t, fixture.Options{Bin: build(t), Env: []string{"CLUSTER_IPFS_GATEWAY_ROUTING=true"}})
	d.Admin.Env = append(d.Admin.Env, goEnvironment(t)...)
	addresses := strings.NewReplacer("http://127.0.0.1:9094", d.URL.REST, "http://127.0.0.1:9095", d.URL.Proxy,
		"http://127.0.0.1:9097", d.URL.Pinning)
	for _, page := range pages {
		t.Run(page, func(t *testing.T) {
			runPage(t, tree, d.Admin.Command(t.Context(), "bash", "-c", addresses.Replace(scriptOf(t, tree, page))))
		})
	}
}

// The examples work with public peers behind nginx, given the variables in examples/README.md.
func TestExamples(t *testing.T) {
	t.Parallel()
	d := fixture.Start(t, fixture.Options{Bin: build(t), Env: []string{"CLUSTER_WEBHOOKS_ALLOW=" + fixture.Subnet}})
	for _, user := range []*fixture.User{d.Admin, d.Alice} {
		user.Run("rm", ".curlrc") // an example must send its token itself
		user.Env = append(append(user.Env, "RECEIVER_IP="+user.IP), goEnvironment(t)...)
	}
	runExamples(t, func(ctx context.Context, script string) *exec.Cmd {
		switch filepath.Base(filepath.Dir(script)) {
		case "curl", "go", "javascript":
			return d.Alice.Command(ctx, script)
		}
		return d.Admin.Command(ctx, script)
	})
}

// goEnvironment lets the go command use this user's caches on a machine with another home and no network.
func goEnvironment(t *testing.T) []string {
	t.Helper()
	env := []string{"GOPROXY=off", "GOFLAGS=" + os.Getenv("GOFLAGS") + " -buildvcs=false"}
	for _, name := range []string{"GOCACHE", "GOMODCACHE", "GOENV", "CGO_ENABLED"} {
		value, err := exec.CommandContext(t.Context(), "go", "env", name).Output()
		if err != nil {
			t.Fatal(err)
		}
		env = append(env, name+"="+strings.TrimSpace(string(value)))
	}
	return env
}
