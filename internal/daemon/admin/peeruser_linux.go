package admin

import (
	"net"
	"syscall"
)

// peerUser returns the user ID of the process at the other end of a Unix socket.
func peerUser(c net.Conn) (uid uint32, known bool, err error) {
	holder, ok := c.(syscall.Conn)
	if !ok {
		return 0, false, nil
	}
	raw, err := holder.SyscallConn()
	if err != nil {
		return 0, false, err
	}
	var credentials *syscall.Ucred
	var sockErr error
	if err := raw.Control(func(fd uintptr) {
		credentials, sockErr = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	}); err != nil {
		return 0, false, err
	}
	if sockErr != nil {
		return 0, false, sockErr
	}
	return credentials.Uid, true, nil
}
