package httpserver

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// socketMode is the mode of Unix sockets before the umask, giving 0600 with umask 0077 and 0660
// with 0007. Connecting requires write permission.
const socketMode = 0o660

// listen opens a TCP or Unix socket listener on a multiaddr.
func listen(text string) (net.Listener, error) {
	addr, err := multiaddr.NewMultiaddr(text)
	if err != nil {
		return nil, err
	}
	network, at, err := manet.DialArgs(addr)
	if err != nil {
		return nil, err
	}
	switch network {
	case "unix":
		return ListenUnix(at, socketMode)
	case "tcp", "tcp4", "tcp6":
		return net.Listen(network, at)
	}
	return nil, errors.New("not a TCP or Unix socket address")
}

// ListenUnix creates a Unix socket with the given mode, minus the umask. It replaces a stale
// socket, but not one that is in use.
func ListenUnix(path string, mode fs.FileMode) (net.Listener, error) {
	if err := removeStale(path); err != nil {
		return nil, err
	}
	// On Linux, fchmod before bind sets the mode of the file atomically. Other systems need the chmod below.
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		return raw.Control(func(fd uintptr) { _ = syscall.Fchmod(int(fd), uint32(mode.Perm())) })
	}}
	l, err := config.Listen(context.Background(), "unix", path)
	if err != nil {
		return nil, err
	}
	info, err := os.Lstat(path)
	if err == nil && info.Mode().Perm()&^mode.Perm() != 0 {
		err = os.Chmod(path, info.Mode().Perm()&mode.Perm())
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// removeStale removes path if it is a socket with no listener.
func removeStale(path string) error {
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Mode().Type() != fs.ModeSocket {
		return fmt.Errorf("%s exists and is not a socket", path)
	}
	dialer := net.Dialer{Timeout: time.Second}
	c, err := dialer.Dial("unix", path)
	if err == nil {
		return errors.Join(syscall.EADDRINUSE, c.Close())
	}
	if !errors.Is(err, syscall.ECONNREFUSED) {
		return fmt.Errorf("the existing socket may be in use: %w", err)
	}
	return os.Remove(path)
}
