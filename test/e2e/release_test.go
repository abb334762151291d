//go:build e2e

package e2e

import (
	"context"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// releaseProgram returns the cluster-service of the last release.
func releaseProgram(t testing.TB) string {
	t.Helper()
	return filepath.Join(fixture.Release(t), "bin", "cluster-service")
}

// restartWith kills the peer and starts program, or this tree's if "", on its data directory.
func (p *testPeer) restartWith(program string) {
	p.t.Helper()
	p.kill()
	p.program = program
	p.startReady()
}

// ownCtl runs the cluster-ctl of the peer's own release, with the words of line as its arguments. It returns
// standard output, or all output after a failure.
func (p *testPeer) ownCtl(line string) (string, error) {
	ctx, cancel := context.WithTimeout(p.t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(filepath.Dir(p.binary()), "cluster-ctl"),
		strings.Fields("--force-http --host "+loopback(p.ports.rest)+" "+line)...)
	var problems strings.Builder
	cmd.Dir, cmd.Env, cmd.Stderr = filepath.Dir(p.dir), []string{"HOME=" + filepath.Dir(p.dir)}, &problems
	out, err := cmd.Output()
	if err != nil {
		return string(out) + problems.String(), err
	}
	return strings.TrimSpace(string(out)), nil
}

// mustOwnCtl is like ownCtl but fails the test on error.
func (p *testPeer) mustOwnCtl(line string) string {
	p.t.Helper()
	out, err := p.ownCtl(line)
	if err != nil {
		p.t.Fatalf("%s: cluster-ctl %s: %v\n%s", p.name, line, err, out)
	}
	return out
}
