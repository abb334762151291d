package filetree

import (
	"os"
	"syscall"
)

func inodeOf(_ *os.File, info os.FileInfo) inode {
	stat := info.Sys().(*syscall.Stat_t)
	return inode{changed: stat.Ctim.Nano(), links: uint64(stat.Nlink)}
}
