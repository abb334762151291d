package release

import (
	"bytes"
	"compress/gzip"
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"text/template"
	"time"
)

const debianDocs = "share/doc/" + product + "/"

// debianValues fill the templates in deploy/debian.
type debianValues struct {
	Version, Arch, Commit string
	Time                  time.Time
	Libc                  string // lowest version of libc6 that the programs need; empty if they are static
	Files                 []File // named relative to /usr
}

// Maintainer is the same in the control file and the changelog.
func (debianValues) Maintainer() string {
	return "Holdfast maintainers <holdfast-ipfs@users.noreply.github.com>"
}

func (b *builder) packDebian(ctx context.Context, p Platform, programs, manuals []File, licenses File) (err error) {
	values := debianValues{Version: b.debianVersion(), Arch: p.debianArch(), Commit: b.commit, Time: b.time}
	if values.Libc, err = neededLibc(programs); err != nil {
		return err
	}
	changelog, err := b.expand(debianDocs+"changelog.Debian", "deploy/debian/changelog", values)
	if err != nil {
		return err
	}
	for _, f := range programs {
		f.Name = "bin/" + f.Name
		values.Files = append(values.Files, f)
	}
	licenses.Name = debianDocs + licenses.Name
	for _, f := range slices.Concat(manuals, b.systemdFiles(), []File{
		changelog, licenses,
		b.source(debianDocs+"changelog", "CHANGELOG.md"),
		b.source(debianDocs+"copyright", "deploy/debian/copyright"),
		b.source(debianDocs+"README.Debian", "deploy/debian/README.Debian"),
		b.source("share/lintian/overrides/"+product, "deploy/debian/lintian-overrides"),
	}) {
		if f, err = b.adaptToDebian(f); err != nil {
			return err
		}
		values.Files = append(values.Files, f)
	}
	config, err := b.expand("nfpm.yaml", "deploy/debian/nfpm.yaml", values)
	if err != nil {
		return err
	}
	// Cgo keeps its default here, so that the tool shares the build cache of other builds.
	env := []string{"GOOS=" + runtime.GOOS, "GOARCH=" + runtime.GOARCH, goFlags, "GOWORK=off"}
	output := filepath.Join(b.out, fmt.Sprintf("%s_%s_%s.deb", product, values.Version, values.Arch))
	_, err = run(ctx, filepath.Join(b.Source, "tools/deb"), env, "go", "run", ".", config.Source, output)
	return err
}

// adaptToDebian applies Debian's policy: programs are in /usr/bin, zsh has its own directory for
// packages, and manual pages, changelogs and long documents are compressed.
func (b *builder) adaptToDebian(f File) (File, error) {
	content, err := os.ReadFile(f.Source)
	if err != nil {
		return f, err
	}
	// The manual is in subdirectories. It stays uncompressed, so that its links and the paths in messages work.
	isDocument := f.Name == debianDocs+filepath.Base(f.Name) && f.Name != debianDocs+"copyright"
	switch {
	case f.Name == unitName:
		content = bytes.ReplaceAll(content, []byte("/usr/local/bin/"), []byte("/usr/bin/"))
	case strings.HasPrefix(f.Name, "share/zsh/"):
		f.Name = strings.Replace(f.Name, "site-functions", "vendor-completions", 1)
	case strings.HasPrefix(f.Name, "share/man/"), strings.HasPrefix(f.Name, debianDocs+"changelog"), isDocument && len(content) > 4096:
		var compressed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&compressed, gzip.BestCompression) // fails only for an invalid level
		_, err := w.Write(content)
		if err := errors.Join(err, w.Close()); err != nil {
			return f, err
		}
		f.Name, content = f.Name+".gz", compressed.Bytes()
	}
	return b.generated(f.Name, content)
}

// expand fills a template of the source tree. In it, {{source "PATH"}} is the absolute path of another source file.
func (b *builder) expand(name, path string, values debianValues) (File, error) {
	source := func(path string) string { return filepath.Join(b.Source, path) }
	parsed, err := template.New(filepath.Base(path)).Funcs(template.FuncMap{"source": source}).ParseFiles(source(path))
	if err != nil {
		return File{}, err
	}
	var text bytes.Buffer
	if err := parsed.Execute(&text, values); err != nil {
		return File{}, err
	}
	return b.generated(name, text.Bytes())
}

// neededLibc returns the newest version of glibc whose symbols the programs import, or "" if they import none.
func neededLibc(programs []File) (string, error) {
	newest := 0
	for _, program := range programs {
		file, err := elf.Open(program.Source)
		if err != nil {
			return "", err
		}
		symbols, err := file.ImportedSymbols()
		_ = file.Close() // it was only read
		if err != nil && !errors.Is(err, elf.ErrNoSymbols) {
			return "", err
		}
		for _, symbol := range symbols {
			var minor int
			if _, err := fmt.Sscanf(symbol.Version, "GLIBC_2.%d", &minor); err == nil {
				newest = max(newest, minor)
			}
		}
	}
	if newest == 0 {
		return "", nil
	}
	return fmt.Sprintf("2.%d", newest), nil
}
