//go:build unix

package archive

import (
	"os"
	"path/filepath"
	"syscall"
)

// mountPoint returns where the file system of a directory is mounted, or "" if there is no such directory.
func mountPoint(dir string) string {
	dir, err := filepath.Abs(dir)
	if err == nil {
		dir, err = filepath.EvalSymlinks(dir)
	}
	if err != nil {
		return ""
	}
	for dir != "/" && onOneDevice(dir, filepath.Dir(dir)) {
		dir = filepath.Dir(dir)
	}
	return dir
}

func onOneDevice(a, b string) bool {
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && first.Sys().(*syscall.Stat_t).Dev == second.Sys().(*syscall.Stat_t).Dev
}
