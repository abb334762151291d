//go:build !linux

package admin

import "net"

// peerUser is unavailable on this platform. Only its owner can write to the socket's directory.
func peerUser(net.Conn) (uid uint32, known bool, err error) { return 0, false, nil }
