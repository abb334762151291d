package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestRetentionFlags(t *testing.T) {
	const ambiguous = "months or minutes"
	for arg, want := range map[string]string{
		"daily=0x10": "daily 16", "daily=0o10": "daily 8", "last=1_000": "last 1000",
		"daily=010": "daily 10", "last=08": "last 8", "weekly=-1": "decimal integer", "monthly=": "decimal integer",
		"within=6m": ambiguous, "within=6 M": ambiguous, "within=2m3d": ambiguous, "within=1m12h": ambiguous, "within=1y6m": ambiguous,
		"within=6min": "within 6m", "within=1h30m": "within 1h30m", "within=6m0s": "within 6m", "within=720h0m0s": "within 30d",
		"within=6months": "as days", "within=-1h": "positive", "within=": "positive",
	} {
		var got string
		app := &cli.App{Flags: retentionFlags(), Action: func(c *cli.Context) error {
			keep, err := backupRetention(c)
			got = keep.String()
			return err
		}}
		if err := app.Run([]string{"prune", "--keep-" + arg}); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("--keep-%s gives %q, want %q", arg, got, want)
		}
	}
}

func TestBackupCacheInTheHomeDirectory(t *testing.T) {
	home, dir := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	if err := os.CopyFS(dir, os.DirFS("../internal/archive/testdata/format1")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	for cache, want := range map[string]string{"~/c": "no damage", "~other/c": "full path", "s3://bucket/c": "cannot be a URL"} {
		var out strings.Builder
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		p.run(t.Context(), []string{"cluster-ctl", "backup", "verify", "--target", dir, "--cache-dir", cache})
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s gives %q, want %q", cache, out.String(), want)
		}
	}
	if _, err := os.Stat(filepath.Join(home, "c")); err != nil {
		t.Error(err)
	}
}
