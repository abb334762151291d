package release

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const module = "github.com/holdfast-ipfs/holdfast"

// goFlags leaves out the debug information that the linker would strip. The Dockerfile and .ci/run compile with
// the same flags, so that all three share a build cache.
const goFlags = "GOFLAGS=-trimpath -buildvcs=false -gcflags=all=-dwarf=false"

// run returns the standard output of a command. An error includes its standard error.
func run(ctx context.Context, dir string, env []string, name string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), env...), &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}

// goEnv overrides the settings of the go command that differ between machines and change its output.
func goEnv(p Platform, cgo bool) []string {
	enabled := "0"
	if cgo {
		enabled = "1"
	}
	return []string{
		"GOOS=" + p.OS, "GOARCH=" + p.Arch, "CGO_ENABLED=" + enabled, goFlags, "GOWORK=off",
		"GOAMD64=v1", "GOARM64=v8.0", "GOARM=7", "GO386=sse2", "GOEXPERIMENT=", "GOFIPS140=off",
	}
}

// goOnPrograms runs a go command with the platform's programs as its last arguments.
func (b *builder) goOnPrograms(ctx context.Context, p Platform, args ...string) ([]byte, error) {
	for _, program := range p.programs() {
		args = append(args, "./"+program)
	}
	return run(ctx, b.Source, goEnv(p, b.Cgo), "go", args...)
}

// compile builds the platform's programs, once, without symbol tables and debug information.
func (b *builder) compile(ctx context.Context, p Platform) ([]File, error) {
	if programs, done := b.compiled[p]; done {
		return programs, nil
	}
	fmt.Fprintln(b.Progress, "compiling for", p)
	dir := filepath.Join(b.work, p.OS+"-"+p.Arch)
	flags := "-s -w -X " + module + "/internal/version.stamp=" + b.commit
	if _, err := b.goOnPrograms(ctx, p, "build", "-ldflags", flags, "-o", dir+"/"); err != nil {
		return nil, err
	}
	var programs []File
	for _, name := range p.programs() {
		if p.OS == "windows" {
			name += ".exe"
		}
		programs = append(programs, File{Name: name, Source: filepath.Join(dir, name), Executable: true})
	}
	b.compiled[p] = programs
	return programs, nil
}
