//go:build e2e

package e2e

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Programs under test, built once per run.
var (
	serviceBin string
	ctlBin     string
	repoRoot   string // root of the tree under test
)

func TestMain(m *testing.M) {
	flag.Parse()
	code, err := buildAndRun(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "e2e:", err)
		code = 1
	}
	os.Exit(code)
}

func buildAndRun(m *testing.M) (int, error) {
	wd, err := os.Getwd()
	if err != nil {
		return 0, err
	}
	repoRoot = filepath.Dir(filepath.Dir(wd))
	// E2E_BIN names a directory with programs that are already built, such as those of an earlier release.
	bin := os.Getenv("E2E_BIN")
	if bin == "" {
		if bin, err = os.MkdirTemp("", "holdfast-e2e-bin-"); err != nil {
			return 0, err
		}
		defer os.RemoveAll(bin)
		build := exec.Command("go", "build", "-o", bin+string(filepath.Separator), "./cluster-service", "./cluster-ctl")
		build.Dir = repoRoot
		if out, err := build.CombinedOutput(); err != nil {
			return 0, fmt.Errorf("build the programs: %w\n%s", err, out)
		}
	}
	serviceBin, ctlBin = filepath.Join(bin, "cluster-service"), filepath.Join(bin, "cluster-ctl")
	if os.Getenv("RELEASE") == "" {
		fmt.Print("\n*** NOT TESTED: the rolling upgrade from the last release. 'make release-check' builds and tests it\n\n")
	}
	if conformance() == "" {
		fmt.Print("\n*** NOT TESTED: the gateway against the conformance suite of the IPFS specifications (TestGatewayConformance). Set GATEWAY_CONFORMANCE to its program; see docs/internals/development.md\n\n")
	}
	if why := fuseMissing(); why != "" {
		fmt.Printf("\n*** NOT TESTED: content mounted in the file system (TestMounted). This machine has no FUSE (%s); install the package fuse3\n\n", why)
	}
	return m.Run(), nil
}
