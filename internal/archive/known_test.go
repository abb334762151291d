package archive

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

func TestVanishedDirectoryIsKnownByAnyPath(t *testing.T) {
	// The paths are relative to top/mnt, which is entered through a link. Those with a leading slash are below top.
	for _, paths := range [][2]string{
		{"/mnt/disk", "/mnt//disk/"}, {"/mnt/disk", "./disk"}, {"/mnt/disk", "../mnt/disk"}, {"/mnt/disk", "/link"}, {"/link", "/mnt/disk"},
		{"/link", "/link"}, {"/mnt/disk/backup", "/link/backup"}, {"/link/backup", "disk/backup"}, {"/link/.current", "/mnt/disk/.current"},
	} {
		t.Run(paths[0]+" then "+paths[1], func(t *testing.T) {
			top, cache := t.TempDir(), t.TempDir()
			disk := filepath.Join(top, "mnt", "disk")
			check(t, errors.Join(os.MkdirAll(disk+"/backup", 0o700), os.Mkdir(top+"/home", 0o700), os.Symlink(disk, top+"/link"),
				os.Symlink("backup", disk+"/.current"), os.Symlink("../mnt", top+"/home/mounts")))
			t.Chdir(top + "/home/mounts")
			var warnings string
			create := func(path string) error {
				if strings.HasPrefix(path, "/") {
					path = top + path
				}
				in, err := target.Open(target.Config{Location: path})
				check(t, err)
				warnings = ""
				_, err = Open(t.Context(), in, Options{Cache: cache, Create: true, Warn: func(text string) { warnings += text }})
				return err
			}
			check(t, create(paths[0]))
			check(t, errors.Join(os.RemoveAll(disk), os.Mkdir(disk, 0o700)))
			if check(t, create(paths[1])); !strings.Contains(warnings, "had a backup") {
				t.Errorf("the warnings are %q", warnings)
			}
			if check(t, create("/mnt/other")); strings.Contains(warnings, "had a backup") {
				t.Errorf("the warnings about another directory are %q", warnings)
			}
		})
	}
}

func TestNoBackupStartsInPlaceOfAnUnmountedDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	in, err := target.Open(target.Config{Location: dir})
	check(t, err)
	a := open(t, in)
	for _, path := range a.knownFiles() {
		if mount, err := os.ReadFile(path); err != nil || string(mount) != mountPoint(dir) {
			t.Fatalf("the recorded mount point is %q: %v", mount, err)
		}
		check(t, os.WriteFile(path, []byte(dir), 0o600)) // as if a disk had been mounted there
	}
	check(t, os.Remove(filepath.Join(dir, markerName)))
	_, err = Open(t.Context(), in, a.options)
	wantError(t, err, "not mounted")
	deleteNamedFiles(t, err)
	_, err = Open(t.Context(), in, a.options)
	check(t, err)
}

func TestRecordWithoutAMountPointStillGuardsTheDisk(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	in, err := target.Open(target.Config{Location: dir})
	check(t, err)
	a := open(t, in)
	for _, path := range a.knownFiles() {
		check(t, os.Truncate(path, 0))
	}
	check(t, os.Remove(filepath.Join(dir, markerName)))
	_, err = Open(t.Context(), in, a.options)
	wantError(t, err, "check that its disk is mounted")
}

// deleteNamedFiles follows the advice of checkEmptied.
func deleteNamedFiles(t *testing.T, err error) {
	_, records, _ := strings.Cut(err.Error(), "delete the file ")
	for record := range strings.SplitSeq(records, " and the file ") {
		check(t, os.Remove(record))
	}
}

type located struct {
	*memory
	location string
}

func (l located) String() string { return l.location }

func TestVanishedBucketIsKnownByAnyAddress(t *testing.T) {
	t.Parallel()
	options := open(t, located{newMemory(), "s3:https://S3.test/bucket/a"}).options
	for location, known := range map[string]bool{
		"s3:https://s3.test:443/bucket/a":                 true,
		"s3:http://s3.test/bucket/a":                      true,
		"s3:https://s3.test/bucket/a/?addressing=virtual": true,
		"s3:https://s3.test:9000/bucket/a":                false,
		"s3:https://s3.test/bucket/A":                     false,
	} {
		var warning string
		options.Warn = func(text string) { warning = text }
		if _, err := Open(t.Context(), located{newMemory(), location}, options); err != nil || strings.Contains(warning, "had a backup") != known {
			t.Errorf("%s: %q, %v", location, warning, err)
		}
	}
}
