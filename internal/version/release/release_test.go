package release

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/version"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// entries describes each entry of an archive in one line.
func entries(path string) (lines []string) {
	data := bytes.NewReader(must(os.ReadFile(path)))
	if strings.HasSuffix(path, ".zip") {
		for _, f := range must(zip.NewReader(data, data.Size())).File {
			lines = append(lines, fmt.Sprintf("%s %o %d %s", f.Name, f.Mode(), f.Modified.Unix(), must(io.ReadAll(must(f.Open())))))
		}
		return lines
	}
	archive := tar.NewReader(must(gzip.NewReader(data)))
	for h, err := archive.Next(); err == nil; h, err = archive.Next() {
		lines = append(lines, fmt.Sprintf("%s %o %d %s", h.Name, h.Mode, h.ModTime.Unix(), must(io.ReadAll(archive))))
	}
	return lines
}

func TestArchive(t *testing.T) {
	source := filepath.Join(t.TempDir(), "source")
	if err := os.WriteFile(source, []byte("text"), 0o600); err != nil {
		t.Fatal(err)
	}
	for system, name := range map[string]string{"linux": "holdfast_v1.2.3_linux-amd64.tar.gz", "windows": "holdfast_v1.2.3_windows-amd64.zip"} {
		archive := Archive{Version: "v1.2.3", Platform: Platform{system, "amd64"}, Time: time.Unix(1800000000, 0),
			Files: []File{{Name: "share/page", Source: source}, {Name: "program", Source: source, Executable: true}}}
		path := must(archive.Write(t.TempDir()))
		want := []string{"holdfast/program 755 1800000000 text", "holdfast/share/page 644 1800000000 text"}
		if got := entries(path); filepath.Base(path) != name || !slices.Equal(got, want) {
			t.Errorf("%s holds %q, want %s with %q", path, got, name, want)
		}

		slices.Reverse(archive.Files)
		archive.Time = archive.Time.In(time.FixedZone("east", 9*3600))
		if again := must(archive.Write(t.TempDir())); !bytes.Equal(must(os.ReadFile(path)), must(os.ReadFile(again))) {
			t.Errorf("%s depends on the order of the files or the time zone", name)
		}

		dir := t.TempDir()
		archive.Files[1].Source += ".missing"
		if _, err := archive.Write(dir); err == nil || len(must(os.ReadDir(dir))) > 0 {
			t.Errorf("%s with a missing file: error %v, files %v", name, err, must(os.ReadDir(dir)))
		}
	}
}

func TestParsePlatforms(t *testing.T) {
	if got, want := must(ParsePlatforms("plan9/arm,host  host")), []Platform{{"plan9", "arm"}, hostPlatform()}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	for _, bad := range []string{"", "linux", "linux-amd64", "linux/amd64/v3", "../x"} {
		if got, err := ParsePlatforms(bad); err == nil {
			t.Errorf("%q was read as %v", bad, got)
		}
	}
}

func TestBadOptionsWriteNothing(t *testing.T) {
	const final = "v" + version.Version
	for want, o := range map[string]Options{
		"cannot compile for linux/z80": {Platforms: []Platform{{"linux", "z80"}}},
		"PLATFORMS=host":               {Platforms: []Platform{{"plan9", "arm"}}, Cgo: true},
		"the programs report":          {Version: "v999.0.0"},
		"a pre-release such as":        {Version: final + "-rc/1"},
		"not a git checkout":           {Version: final},
		"seconds since 1970":           {Version: final, Epoch: "yesterday"},
	} {
		o.Source = t.TempDir()
		if err := Build(t.Context(), o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
		if left := must(os.ReadDir(o.Source)); len(left) > 0 {
			t.Errorf("%q left %v", want, left)
		}
	}
}

func TestRevision(t *testing.T) {
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_COMMITTER_DATE", "2026-01-02T12:04:05+09:00")
	dir := t.TempDir()
	sh := func(script string) string { return string(must(run(t.Context(), dir, nil, "sh", "-ec", script))) }
	commit := sh("git init -q; git -c user.name=t -c user.email=t@example.com commit -q --allow-empty -m t; git rev-parse HEAD")[:12]
	const number = version.Version
	dev := "dev.20260102030405.g" + commit
	for _, step := range []struct{ script, version, debian, commit string }{
		{"git tag v999.0.0", "v" + number + "-" + dev, number + "~" + dev + "-1", commit},
		{"git tag v" + number + "-rc.1", "v" + number + "-rc.1", number + "~rc.1-1", commit},
		{"git tag v" + number, "v" + number, number + "-1", commit},
		{"touch new.go", "v" + number + "-" + dev + ".dirty", number + "~" + dev + ".dirty-1", commit + "-dirty"},
	} {
		sh(step.script)
		if r := must(revisionOf(t.Context(), Options{Source: dir})); r.version != step.version || r.debianVersion() != step.debian || r.commit != step.commit {
			t.Errorf("after %s: got %+v and %s, want %+v", step.script, r, r.debianVersion(), step)
		}
	}
	r := must(revisionOf(t.Context(), Options{Source: t.TempDir(), Version: "v" + number, Epoch: "1800000000"}))
	if r.version != "v"+number || r.time.Unix() != 1800000000 {
		t.Errorf("without git: got %+v", r)
	}
}
