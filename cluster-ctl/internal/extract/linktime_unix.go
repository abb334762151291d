//go:build unix

package extract

import (
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"
)

// setLinkTime sets the time of a symlink itself, if the file system can.
func setLinkTime(root *os.Root, name string, modified time.Time) {
	dir, err := root.Open(filepath.Dir(name))
	if err != nil {
		return
	}
	defer dir.Close()
	if at, err := unix.TimeToTimespec(modified); err == nil {
		_ = unix.UtimesNanoAt(int(dir.Fd()), filepath.Base(name), []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
	}
}
