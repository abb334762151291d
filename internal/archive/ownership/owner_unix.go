//go:build unix

package ownership

import (
	"io/fs"
	"os"
	"syscall"
)

// otherOwner returns the owner of a file, and whether this process is root and that owner is not.
func otherOwner(info fs.FileInfo) (user, group int, other bool) {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(stat.Uid), int(stat.Gid), stat.Uid != 0 && os.Geteuid() == 0
}

func hasOneName(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && stat.Nlink == 1
}
