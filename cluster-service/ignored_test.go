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
	for want, flags := range map[string][]string{
		"--dir is given several times":        {"--dir", t.TempDir()},
		`--set sets "peername" several times`: {"--set", "peername=a", "--set", "peername=b"},
	} {
		if _, err := runWith(t, append([]string{"config", "show", "--dir", dir}, flags...)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", flags, err)
		}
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
