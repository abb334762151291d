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
			create := func(path string) error {
				if strings.HasPrefix(path, "/") {
					path = top + path
				}
				in, err := target.Open(target.Config{Location: path})
				check(t, err)
				_, err = Open(t.Context(), in, Options{Cache: cache, Create: true})
				return err
			}
			check(t, create(paths[0]))
			check(t, errors.Join(os.RemoveAll(disk), os.Mkdir(disk, 0o700)))
			err := create(paths[1])
			wantError(t, err, "had a backup")
			check(t, create("/mnt/other"))
			deleteNamedFiles(t, err)
			check(t, create(paths[1]))
		})
	}
}

// deleteNamedFiles follows the advice of checkUnknown.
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
		if _, err := Open(t.Context(), located{newMemory(), location}, options); (err != nil) != known {
			t.Errorf("%s: %v", location, err)
		}
	}
}
