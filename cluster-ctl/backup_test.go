package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

func TestRetentionFlags(t *testing.T) {
	for arg, want := range map[string]string{
		"daily=0x10": "daily 16", "daily=0o10": "daily 8", "last=1_000": "last 1000",
		"daily=010": "daily 10", "last=08": "last 8", "weekly=-1": "decimal integer", "monthly=": "decimal integer",
		"within=90m": "within 2790d", "within=1,5 m": "within 1116h", "within=2m3d": "within 65d", "within=1m12h": "within 756h",
		"within=43200m": "within 36500d", "within=-6m": "positive", "within=6 M": "as days", "within=1y6m": "as days",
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

func TestRetentionWarnings(t *testing.T) {
	for _, test := range []struct {
		arg   string
		hours int
		want  string
	}{
		{"within=90m", 0, "read as months (2790d)"}, {"within=90min", -8, ""}, {"last=7", -8, ""}, {"daily=7", 0, ""},
		{"daily=7", -8, "UTC, where a day begins at 16:00"}, {"weekly=1", 1, "01:00"}, {"monthly=1", 9, "09:00"},
	} {
		var out strings.Builder
		app := &cli.App{Flags: retentionFlags(), Action: func(c *cli.Context) error {
			keep, err := backupRetention(c)
			(&program{Screen: show.Screen{Err: &out}}).warnOfRetention(c, keep, time.Unix(1e9, 0).In(time.FixedZone("", test.hours*3600)))
			return err
		}}
		err := app.Run([]string{"prune", "--keep-" + test.arg})
		if err != nil || !strings.Contains(out.String(), test.want) || test.want == "" && out.Len() > 0 {
			t.Errorf("%+v gives %q, %v", test, out.String(), err)
		}
	}
}

func TestBackupCacheInTheHomeDirectory(t *testing.T) {
	home, dir := t.TempDir(), t.TempDir()
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	t.Setenv("XDG_CACHE_HOME", home)
	if err := os.CopyFS(dir, os.DirFS("../internal/archive/testdata/format1")); err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	for cache, want := range map[string]string{"~/c": "no damage", "~other/c": "full path", "s3://bucket/c": "cannot be a URL"} {
		var out strings.Builder
		p := &program{in: strings.NewReader(""), Screen: show.Screen{Out: &out, Err: &out}}
		p.run(t.Context(), []string{"cluster-ctl", "backup", "verify", "--target", dir, "--cache-dir", cache})
		if !strings.Contains(out.String(), want) || !strings.Contains(out.String(), "no damage") {
			t.Errorf("%s gives %q, want %q", cache, out.String(), want)
		}
	}
	if _, err := os.Stat(filepath.Join(home, "c")); err != nil {
		t.Error(err)
	}
}
