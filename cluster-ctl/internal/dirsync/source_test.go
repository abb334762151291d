package dirsync

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
)

func (u *user) remove(name string) error { return os.RemoveAll(filepath.Join(u.Path, name)) }

// wantKept checks that a run without Publish stores its version with a warning, and retires no good one.
func (u *user) wantKept(warning string) Result {
	u.t.Helper()
	live := slices.DeleteFunc(must(u.SyncVersions(u.t.Context(), u.Params.Name))(u.t), func(v api.SyncVersion) bool { return v.Retired })
	got := must(u.try())(u.t)
	after := must(u.SyncVersions(u.t.Context(), u.Params.Name))(u.t)
	for _, old := range live {
		if u.heldBack[old.Cid] {
			continue
		}
		u.expect(slices.ContainsFunc(after, func(v api.SyncVersion) bool { return v.Cid == old.Cid && !v.Retired }), warning+": kept", got)
	}
	if !u.DryRun && !slices.ContainsFunc(live, func(v api.SyncVersion) bool { return v.Cid == got.Cid }) {
		u.heldBack[got.Cid] = true
	}
	held := slices.DeleteFunc(slices.Clone(after), func(v api.SyncVersion) bool { return !u.heldBack[v.Cid] || v.Retired })
	u.expect(u.Keep == 0 || len(held) <= u.Keep, warning+": bounded", got)
	u.expect(u.DryRun || after[0].Cid == got.Cid, warning+": stored", got)
	u.expect(len(got.Retired) == 0, warning+": replaced", got)
	u.expect(strings.Contains(fmt.Sprint(got.Warnings), warning) && strings.Contains(fmt.Sprint(got.Warnings), "--force"), warning, got)
	return got
}

func testGrowing(t *testing.T, u *user) {
	u.Publish = must(u.CreateOwnedName(t.Context(), "www"))(t).Label
	log := u.writeRandom("log", 10<<10)
	u.Progress = func(p Progress) {
		if p.Blocks == 1 {
			log = append(log, "line\n"...)
			u.write("log", log)
		}
	}
	first := must(u.try())(t)
	u.expect(first.Published != "" && strings.Contains(fmt.Sprint(first.Warnings), `log" grew`), "nothing to replace", first)
	u.wantUnpublished("still being written")
	u.Publish = ""
	got := u.wantKept(`log" grew`)
	size := must(u.Stat(t.Context(), "/ipfs/"+got.Cid.String()+"/log"))(t).Size
	u.expect(size == uint64(len(log)), "the size", got)
	u.Force, u.Publish = true, "www"
	got = must(u.try())(t)
	u.expect(got.Published != "" && strings.Contains(fmt.Sprint(got.Warnings), `log" grew`), "forced", got)
	u.wantVersions(got.Cid)
}

// The stored version of an emptied file does not make the next run retire the good one.
func testEmptiedFile(t *testing.T, u *user) {
	u.writeRandom("dump", 10)
	u.Path = filepath.Join(u.Path, "dump")
	u.sync()
	u.write("", nil)
	for _, u.DryRun = range []bool{true, false, false} {
		u.wantKept("only empty files")
	}
	u.writeRandom("", 10)
	u.wantVersions(u.sync().Cid)
}

// A copy truncates the file during the scan, and is complete before the upload.
func testTorn(t *testing.T, u *user) {
	data := u.writeRandom("f", 400<<10)
	truncate := sync.OnceFunc(func() { u.write("f", data[:8<<10]) })
	u.Progress = func(p Progress) {
		if truncate(); p.Blocks == 3 && p.Done == 8<<10 {
			u.write("f", data)
		}
	}
	good := u.sync()
	u.expect(len(good.Warnings) == 0, "complete at the second scan", good)

	size := 400 << 10
	rewrite := func() { size++; u.writeRandom("f", size) }
	u.Progress = func(p Progress) {
		if !p.Sending && p.Blocks == 1 {
			rewrite()
		}
	}
	for _, u.Force = range []bool{false, true} {
		if _, err := u.try(); !errors.Is(err, filetree.ErrChanged) {
			t.Errorf("a file that is rewritten in every scan: %v", err)
		}
	}
	files := client.Files{Paths: []string{u.Path}, Recursive: true, Progress: func(int64) { rewrite() }}
	if err := u.AddPaths(t.Context(), files, u.Params, func(api.AddedOutput) error { return nil }); !errors.Is(err, filetree.ErrChanged) {
		t.Errorf("add: %v", err)
	}
	u.wantVersions(good.Cid)
}

func testUnbuilt(t *testing.T, u *user) {
	u.Publish, u.Hidden = must(u.CreateOwnedName(t.Context(), "www"))(t).Label, true
	u.writeRandom(indexPage, 10)
	must(u.PublishOwnedName(t.Context(), api.NamePublish{Label: "www", NameTarget: api.NameTarget{Path: api.Path("/ipfs/" + u.add(false).String())}}))(t)
	check(t, u.remove(indexPage))
	u.wantUnpublished("no files")
	u.writeRandom("assets/a", 10)
	u.wantUnpublished("looks unbuilt")
	u.write(indexPage, nil)
	u.wantUnpublished("looks unbuilt")
	check(t, errors.Join(u.remove(indexPage), os.Symlink("assets/a", filepath.Join(u.Path, indexPage))))
	u.wantUnpublished("looks unbuilt")
	u.Force = true
	u.sync()
	u.writeRandom(".gitignore", 10)
	u.Force, u.Ignore = false, func(_, below string, _ bool) bool { return below == "assets/a" }
	u.wantUnpublished("only empty files")
	for _, u.Force = range []bool{true, false} { // dot files may follow dot files
		u.writeRandom(".gitignore", 10)
		u.wantVersions(must(u.try())(t).Cid)
	}
}

// Every scan meets a file that is gone before the upload.
func testTemporaryFiles(t *testing.T, u *user) {
	u.writeRandom("a", 10)
	u.sync()
	u.writeRandom("a", 10)
	u.writeRandom("tmp0", 9000)
	n := 0
	u.Progress = func(p Progress) {
		if p.Sending {
			check(t, u.remove(fmt.Sprint("tmp", n)))
			n++
			u.writeRandom(fmt.Sprint("tmp", n), 9000)
		}
	}
	got := must(u.try())(t)
	u.expect(strings.Contains(fmt.Sprint(got.Warnings), `tmp0" vanished`), "warning", got)
}

func testDeleted(t *testing.T, u *user) {
	u.writeRandom("old/f", 10)
	u.sync()
	for _, c := range []struct {
		dir     string
		files   int
		sending bool
	}{{"old", 1, false}, {"old", 1, true}, {"new", 9, true}} {
		u.writeRandom("a", 1000)
		for i := range c.files {
			u.writeRandom(c.dir+"/"+strings.Repeat("f", i+1), 500)
		}
		u.Progress = func(p Progress) {
			if p.Sending == c.sending {
				check(t, u.remove(c.dir))
			}
		}
		u.wantKept("during the run")
	}
}

// A file that a program keeps open holds back a version only if it has another size than in the live one.
func testOpenFile(t *testing.T, u *user) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows which files are open")
	}
	u.Publish, u.Writers = must(u.CreateOwnedName(t.Context(), "www"))(t).Label, &filetree.Writers{}
	u.write("log", []byte("quiet"))
	log := must(os.OpenFile(filepath.Join(u.Path, "log"), os.O_WRONLY|os.O_APPEND, 0))(t)
	defer log.Close()
	for range 2 {
		u.writeRandom("data", 100)
		got := must(u.try())(t)
		u.expect(got.Published != "" && strings.Contains(fmt.Sprint(got.Warnings), "open for writing"), "a quiet log", got)
		u.wantVersions(got.Cid)
	}
	must(log.WriteString(", and half a li"))(t)
	u.wantUnpublished("still being written")
	u.Publish = ""
	u.wantKept("open for writing")
}
