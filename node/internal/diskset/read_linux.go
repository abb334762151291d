package diskset

import (
	"io"
	"os"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// readAt is openAndRead in three system calls. An os.File adds five for the poller, which cost more than the read of
// a small block. Packs are not kept open, because that would hide their removal and prevent an unmount.
func readAt(fs vfs.FS, path string, data []byte, at int64) (read int, _ error) {
	if fs != vfs.Default {
		return openAndRead(fs, path, data, at)
	}
	fd, err := retryInterrupted(func() (int, error) { return syscall.Open(path, syscall.O_RDONLY|syscall.O_CLOEXEC, 0) })
	if err != nil {
		return 0, &os.PathError{Op: "open", Path: path, Err: err}
	}
	defer syscall.Close(fd)
	for read < len(data) {
		n, err := retryInterrupted(func() (int, error) { return syscall.Pread(fd, data[read:], at+int64(read)) })
		if err != nil {
			return read, &os.PathError{Op: "read", Path: path, Err: err}
		}
		if n == 0 {
			return read, io.EOF
		}
		read += n
	}
	return read, nil
}

func retryInterrupted(call func() (int, error)) (int, error) {
	for {
		if n, err := call(); err != syscall.EINTR {
			return n, err
		}
	}
}
