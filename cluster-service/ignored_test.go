package main

import (
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/testing/clitest"
)

func TestEveryCommandNamesWhatItIgnores(t *testing.T) { clitest.IgnoredInput(t, program{}.app) }

func TestRepeatedFlags(t *testing.T) {
	dir := t.TempDir()
	mustRun(t, "init", "--dir", dir)
	out := mustRun(t, "config", "show", "--dir", t.TempDir(), "--dir", dir, "--set", "peername=a", "--set", "peername=b")
	if !strings.Contains(out, "warning: --dir is given several times") || !strings.Contains(out, `warning: --set sets "peername" several times`) {
		t.Errorf("%.300s", out)
	}
}

func TestFlagsThatNeedAnother(t *testing.T) {
	for line, want := range map[string]string{
		"daemon --founder a":                      "without --init: --founder",
		"leave --timeout 1ms --service-account a": "without --if-scaled-down: --service-account",
	} {
		if out, _ := runWith(t, append(strings.Fields(line), "--dir", t.TempDir())...); !strings.Contains(out, want) {
			t.Errorf("%s: got %q, want %q", line, out, want)
		}
	}
}
