package httpserver

import (
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// sendQueueLen returns the number of bytes in the kernel's send queue.
func sendQueueLen(c net.Conn) (bytes int, ok bool) {
	holder, ok := c.(syscall.Conn)
	if !ok {
		return 0, false
	}
	raw, err := holder.SyscallConn()
	if err != nil {
		return 0, false
	}
	var ioctlErr error
	err = raw.Control(func(fd uintptr) { bytes, ioctlErr = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) })
	return bytes, err == nil && ioctlErr == nil
}
