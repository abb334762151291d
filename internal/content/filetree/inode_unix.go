//go:build unix && !linux

package filetree

import (
	"os"

	"golang.org/x/sys/unix"
)

func inodeOf(file *os.File, _ os.FileInfo) inode {
	var stat unix.Stat_t
	if unix.Fstat(int(file.Fd()), &stat) != nil {
		return inode{}
	}
	return inode{changed: stat.Ctim.Nano(), links: uint64(stat.Nlink)}
}
