//go:build !linux

package httpserver

import "net"

// queued is not known here: a write that does not leave in time has failed.
func queued(net.Conn) (bytes int, ok bool) { return 0, false }
