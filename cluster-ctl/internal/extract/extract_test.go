package extract

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"pgregory.net/rapid"
)

// archive builds a tar from entries of the forms "dir/", "file=content", "symlink->target" and
// "hardlink=>target".
func archive(entries ...string) []byte {
	var data bytes.Buffer
	out := tar.NewWriter(&data)
	for _, entry := range entries {
		header, content := &tar.Header{Typeflag: tar.TypeDir, Name: entry, Mode: 0o755}, ""
		if name, target, ok := strings.Cut(entry, "->"); ok {
			header.Typeflag, header.Name, header.Linkname = tar.TypeSymlink, name, target
		} else if name, target, ok := strings.Cut(entry, "=>"); ok {
			header.Typeflag, header.Name, header.Linkname = tar.TypeLink, name, target
		} else if name, text, ok := strings.Cut(entry, "="); ok {
			header.Typeflag, header.Name, header.Size, content = tar.TypeReg, name, int64(len(text)), text
		}
		if out.WriteHeader(header) == nil { // it refuses some of the generated names
			_, _ = io.WriteString(out, content)
		}
	}
	_ = out.Close()
	return data.Bytes()
}

type failer interface{ Fatal(...any) }

func check(t failer, err error) {
	if err != nil {
		t.Fatal(err)
	}
}

// contents describes everything below dir.
func contents(t failer, dir string) map[string]string {
	out := map[string]string{}
	check(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		name := filepath.ToSlash(strings.TrimPrefix(path, dir))
		switch {
		case err != nil:
		case entry.IsDir():
			out[name] = "dir"
		case entry.Type() == fs.ModeSymlink:
			out[name], err = os.Readlink(path)
			out[name] = "->" + out[name]
		default:
			var data []byte
			data, err = os.ReadFile(path)
			out[name] = "=" + string(data)
		}
		return err
	}))
	return out
}

// populate fills base with a file outside any target, and the target "old" with symlinks to it.
func populate(t failer, base string) {
	check(t, errors.Join(
		os.MkdirAll(filepath.Join(base, "outside"), 0o700), os.WriteFile(filepath.Join(base, "outside/a"), []byte("precious"), 0o600),
		os.MkdirAll(filepath.Join(base, "old/d"), 0o700), os.WriteFile(filepath.Join(base, "old/f"), []byte("old"), 0o600),
		os.Symlink("../outside", filepath.Join(base, "old/a")), os.Symlink("../outside/a", filepath.Join(base, "old/b"))))
}

// unpackSafely unpacks r to base/target, and fails the test if anything outside the target changed,
// or after an error anything at all.
func unpackSafely(ctx context.Context, t failer, base, target string, overwrite bool, r io.Reader) error {
	before := contents(t, base)
	_, err := Tar(ctx, r, Target{Path: filepath.Join(base, target), Name: "name", Overwrite: overwrite})
	after := contents(t, base)
	for _, all := range []map[string]string{before, after} {
		maps.DeleteFunc(all, func(name, _ string) bool {
			return err == nil && strings.HasPrefix(name+"/", "/"+target+"/") && !strings.Contains(name, ".partial")
		})
	}
	if !maps.Equal(before, after) {
		t.Fatal("before: ", before, " after: ", after, " error: ", err)
	}
	return err
}

func TestTargets(t *testing.T) {
	tree, file := archive("r/", "r/d/", "r/d/x=1", "r/f=2", "r/b=3", "r/l->/etc"), archive("r=new")
	for _, test := range []struct {
		name, target string
		overwrite    bool
		data         []byte
		want         map[string]string // nil if it must fail
	}{
		{"new directory", "new", false, tree, map[string]string{"/new/d/x": "=1", "/new/f": "=2", "/new/l": "->/etc"}},
		{"empty directory", "old/d", false, tree, map[string]string{"/old/d/f": "=2"}},
		{"full directory", "old", false, tree, nil},
		{"merge", "old", true, tree, map[string]string{"/old/d/x": "=1", "/old/f": "=2", "/old/b": "=3", "/old/a": "->../outside"}},
		{"new file", "new", false, file, map[string]string{"/new": "=new"}},
		{"file into a directory", "old", false, file, map[string]string{"/old/name": "=new", "/old/f": "=old"}},
		{"existing file", "old/f", false, file, nil},
		{"overwritten file", "old/f", true, file, map[string]string{"/old/f": "=new"}},
		{"overwritten symlink", "old/b", true, file, map[string]string{"/old/b": "=new"}},
		{"missing parent", "absent/new", true, file, nil},
		{"directory over a file", "old/f", true, tree, nil},
		{"directory over a symlink, undone", "old", true, archive("r/", "r/f=2", "r/b=3", "r/n=4", "r/a/", "r/a/a=evil"), nil},
		{"file over a directory, undone", "old", true, archive("r/", "r/f=2", "r/b=3", "r/n=4", "r/d=5"), nil},
	} {
		base := t.TempDir()
		populate(t, base)
		if err := unpackSafely(t.Context(), t, base, test.target, test.overwrite, bytes.NewReader(test.data)); (err == nil) != (test.want != nil) {
			t.Errorf("%s: %v", test.name, err)
		}
		got := contents(t, base)
		for name, want := range test.want {
			if got[name] != want {
				t.Errorf("%s: %s is %q", test.name, name, got[name])
			}
		}
	}
}

var hostile = [][]string{
	{"r/", "r/../x=1"}, {"r/", "r/../../outside/a=1"}, {"r/", "/x=1"}, {"r/", "r//x=1"}, {"r/", "r/./x=1"}, {"r/", "other=1"}, {"r/", "r/"},
	{"r/", "r/x=1", "r/x=2"}, {"r/", "r/x/y=1"}, {"r=1", "r/x=2"}, {"r->../outside", "r/a=1"}, {"r/", "r/h=>r/x"},
	{"r/", "r/l->../../outside", "r/l/a=1"}, {"r/", "r/l->../../outside/a", "r/l=1"}, {"r/", "r/l->../../outside", "r/l/", "r/l/a=1"},
	{"r/", "r/d/", "r/l->d", "r/l/x=1"}, {"r/", "r/l->x", "r/l=1"}, {},
}

func TestHostileArchives(t *testing.T) {
	base := t.TempDir()
	populate(t, base)
	for _, entries := range hostile {
		if unpackSafely(t.Context(), t, base, "new", true, bytes.NewReader(archive(entries...))) == nil {
			t.Fatalf("%q was accepted", entries)
		}
	}
	for _, name := range []string{"", ".", "..", "/x", "a/b", "a\x00"} {
		if _, err := File(t.Context(), strings.NewReader("x"), Target{Path: base, Name: name, Overwrite: true}); err == nil {
			t.Errorf("the name %q was accepted", name)
		}
	}
}

// cancelling cancels a context when it is read.
type cancelling context.CancelFunc

func (c cancelling) Read([]byte) (int, error) { c(); return 0, io.EOF }

func TestInterruptionsLeaveNothing(t *testing.T) {
	base, broken := t.TempDir(), errors.New("broken")
	populate(t, base)
	data := archive("r/", "r/f="+strings.Repeat("\x00", 2048), "r/d/", "r/d/x=1")
	for cut := 0; cut <= len(data); cut += 256 {
		ctx, cancel := context.WithCancel(t.Context())
		head := func() io.Reader { return bytes.NewReader(data[:cut]) }
		if err := unpackSafely(ctx, t, base, "old", true, io.MultiReader(head(), iotest.ErrReader(broken))); !errors.Is(err, broken) {
			t.Fatalf("failure after %d bytes: %v", cut, err)
		}
		if cut < len(data) && unpackSafely(ctx, t, base, "old", true, head()) == nil {
			t.Fatalf("the first %d of %d bytes were accepted", cut, len(data))
		}
		if err := unpackSafely(ctx, t, base, "old", true, io.MultiReader(head(), cancelling(cancel), bytes.NewReader(data[cut:]))); !errors.Is(err, context.Canceled) {
			t.Fatalf("cancellation after %d bytes: %v", cut, err)
		}
	}
}

func TestModeAndTime(t *testing.T) {
	var data bytes.Buffer
	out, then := tar.NewWriter(&data), time.Unix(1_700_000_000, 0)
	check(t, errors.Join(out.WriteHeader(&tar.Header{Name: "r", Mode: 0o6700, ModTime: then}), out.Close()))
	result, err := Tar(t.Context(), &data, Target{Path: t.TempDir(), Name: "program"})
	check(t, err)
	info, err := os.Stat(result.Path)
	check(t, err)
	if info.Mode() != 0o700 || !info.ModTime().Equal(then) || result.Files != 1 {
		t.Errorf("%s, %s, %+v", info.Mode(), info.ModTime(), result)
	}
}

func TestRandomArchivesStayInside(t *testing.T) {
	parent := t.TempDir()
	path := rapid.Map(rapid.SliceOfN(rapid.SampledFrom([]string{"a", "a", "b", "d", "f", "..", ".", "", "outside"}), 1, 2),
		func(segments []string) string { return strings.Join(segments, "/") })
	entry := rapid.Custom(func(t *rapid.T) string {
		return "r/" + path.Draw(t, "name") + rapid.SampledFrom([]string{"/", "=new", "->../outside", "->../../../outside/a", "->d"}).Draw(t, "kind")
	})
	rapid.Check(t, func(t *rapid.T) {
		base, err := os.MkdirTemp(parent, "")
		check(t, err)
		populate(t, base)
		data := archive(append([]string{"r/"}, rapid.SliceOfN(entry, 0, 4).Draw(t, "entries")...)...)
		_ = unpackSafely(t.Context(), t, base, rapid.SampledFrom([]string{"new", "old"}).Draw(t, "target"), true, bytes.NewReader(data))
	})
}

// FuzzTar takes a list of entries, because most changes to a tar's bytes only break its checksums.
func FuzzTar(f *testing.F) {
	f.Add("r/\nr/d/\nr/d/x=1\nr/b->f", true)
	for _, entries := range hostile {
		f.Add(strings.Join(entries, "\n"), false)
	}
	f.Fuzz(func(t *testing.T, entries string, merge bool) {
		base, target := t.TempDir(), "new"
		if populate(t, base); merge {
			target = "old"
		}
		if len(entries) < 2000 && !strings.Contains(entries, ".partial") { // contents cannot read paths above PATH_MAX
			_ = unpackSafely(t.Context(), t, base, target, merge, bytes.NewReader(archive(strings.Split(entries, "\n")...)))
		}
	})
}

func TestExistingDirectoryKeepsItsPermissions(t *testing.T) {
	dir := t.TempDir()
	check(t, os.Chmod(dir, 0o700))
	_, err := Tar(t.Context(), bytes.NewReader(archive("r/", "r/f=1")), Target{Path: dir})
	check(t, err)
	info, err := os.Stat(dir)
	check(t, err)
	if info.Mode().Perm() != 0o700 || info.ModTime().Unix() != 0 {
		t.Errorf("%s, %s", info.Mode(), info.ModTime())
	}
}
