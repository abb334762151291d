package filetree

import (
	"os"
	"syscall"
)

// openRegular is os.Open without its attempt to poll the file, which takes five system calls.
func openRegular(path string) (*os.File, error) {
	fd, err := syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0)
	if err != nil {
		return os.Open(path) // retries after a signal, and returns the usual error
	}
	return os.NewFile(uintptr(fd), path), nil
}
