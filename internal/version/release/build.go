package release

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Options says what Build makes.
type Options struct {
	Source    string // root of the source tree; the output replaces the contents of its dist directory
	Platforms []Platform
	Version   string // overrides the version that git gives
	Epoch     string // seconds since 1970; overrides the time of the commit
	Cgo       bool   // link with this machine's C library instead of statically
	Progress  io.Writer
}

type builder struct {
	Options
	revision
	work     string // holds intermediate files
	out      string // holds the release until it is complete
	compiled map[Platform][]File
}

// Build makes a release. If a step fails, the previous contents of dist are kept.
func Build(ctx context.Context, o Options) (err error) {
	if o.Source, err = filepath.Abs(o.Source); err != nil {
		return err
	}
	if err := checkPlatforms(ctx, o); err != nil {
		return err
	}
	b := &builder{Options: o, compiled: map[Platform][]File{}}
	if b.revision, err = revisionOf(ctx, o); err != nil {
		return err
	}
	dist := filepath.Join(o.Source, "dist")
	if err := os.MkdirAll(dist, 0o755); err != nil {
		return err
	}
	if b.work, err = os.MkdirTemp(dist, ".build-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(b.work)) }()
	b.out = filepath.Join(b.work, "out")
	if err := os.Mkdir(b.out, 0o755); err != nil {
		return err
	}
	for _, p := range o.Platforms {
		if err := b.packPlatform(ctx, p); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	if err := b.describe(ctx); err != nil {
		return err
	}
	return b.moveTo(dist)
}

// checkPlatforms refuses a bad platform before minutes are spent on the others.
func checkPlatforms(ctx context.Context, o Options) error {
	known, err := run(ctx, o.Source, nil, "go", "tool", "dist", "list")
	if err != nil {
		return err
	}
	for _, p := range o.Platforms {
		if !slices.Contains(strings.Fields(string(known)), p.String()) {
			return fmt.Errorf("the go command cannot compile for %s; 'go tool dist list' prints the platforms", p)
		}
		if o.Cgo && p != hostPlatform() {
			return fmt.Errorf("CGO=1 cannot compile for %s on %s; set PLATFORMS=host, or leave CGO out", p, hostPlatform())
		}
	}
	return nil
}

// packPlatform writes the platform's archive and, if it has one, its Debian package.
func (b *builder) packPlatform(ctx context.Context, p Platform) error {
	programs, err := b.compile(ctx, p)
	if err != nil {
		return err
	}
	licenses, err := b.licenses(ctx, p)
	if err != nil {
		return err
	}
	var manuals []File
	if p.OS != "windows" {
		if manuals, err = b.manuals(ctx); err != nil {
			return err
		}
	}
	docs, err := b.docs()
	if err != nil {
		return err
	}
	manuals = append(manuals, docs...)
	files := slices.Concat(programs, manuals, []File{
		licenses, b.source("LICENSE", "LICENSE"), b.source("README.md", "README.md"), b.source("CHANGELOG.md", "CHANGELOG.md")})
	if p.OS == "linux" {
		files = append(files, b.systemdFiles()...)
	}
	if _, err := (Archive{Version: b.version, Platform: p, Time: b.time, Files: files}).Write(b.out); err != nil {
		return err
	}
	if p.debianArch() == "" {
		return nil
	}
	return b.packDebian(ctx, p, programs, manuals, licenses)
}

const unitName = "lib/systemd/system/holdfast.service"

// systemdFiles are named relative to an installation prefix.
func (b *builder) systemdFiles() []File {
	return []File{
		b.source(unitName, "deploy/systemd/holdfast.service"),
		b.source("lib/sysusers.d/holdfast.conf", "deploy/systemd/holdfast.sysusers"),
		b.source("lib/tmpfiles.d/holdfast.conf", "deploy/systemd/holdfast.tmpfiles"),
	}
}

// source returns a file of the source tree under the given name.
func (b *builder) source(name, path string) File {
	return File{Name: name, Source: filepath.Join(b.Source, path)}
}

// generated returns a new file with the given name and content.
func (b *builder) generated(name string, content []byte) (File, error) {
	f, err := os.CreateTemp(b.work, "")
	if err != nil {
		return File{}, err
	}
	_, err = f.Write(content)
	return File{Name: name, Source: f.Name()}, errors.Join(err, f.Close())
}

// describe writes the files that belong to no platform.
func (b *builder) describe(ctx context.Context) error {
	goVersion, err := run(ctx, b.Source, nil, "go", "env", "GOVERSION")
	if err != nil {
		return err
	}
	changelog, err := os.ReadFile(filepath.Join(b.Source, "CHANGELOG.md"))
	if err != nil {
		return err
	}
	info := fmt.Appendf(nil, "version: %s\ncommit: %s\nsource date epoch: %d\ncgo: %t\ngo: %s", b.version, b.commit, b.time.Unix(), b.Cgo, goVersion)
	return errors.Join(
		os.WriteFile(filepath.Join(b.out, "build-info"), info, 0o644),
		os.WriteFile(filepath.Join(b.out, "CHANGELOG.md"), changelog, 0o644),
		WriteProduct(b.out, b.time),
		WriteChecksums(b.out))
}

// moveTo replaces the contents of dist, so that it never mixes two versions.
func (b *builder) moveTo(dist string) error {
	old, err := os.ReadDir(dist)
	if err != nil {
		return err
	}
	for _, entry := range old {
		if path := filepath.Join(dist, entry.Name()); path != b.work {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
	}
	built, err := os.ReadDir(b.out)
	if err != nil {
		return err
	}
	for _, entry := range built {
		if err := os.Rename(filepath.Join(b.out, entry.Name()), filepath.Join(dist, entry.Name())); err != nil {
			return err
		}
		fmt.Fprintln(b.Progress, "dist/"+entry.Name())
	}
	return nil
}
