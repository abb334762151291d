//go:build !linux

package httpserver

import "net"

// sendQueueLen is not available on this platform.
func sendQueueLen(net.Conn) (bytes int, ok bool) { return 0, false }
