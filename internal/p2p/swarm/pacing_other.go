//go:build !linux

package swarm

import "syscall"

func paceIfDistant(syscall.RawConn) {}
