//go:build !linux

package swarm

import (
	"errors"
	"syscall"
)

func readTCP(syscall.RawConn) (tcpCounts, error) { return tcpCounts{}, errors.ErrUnsupported }
