package swarm

import (
	"errors"
	"math"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

func readTCP(raw syscall.RawConn) (tcpCounts, error) {
	var info *unix.TCPInfo
	var failure error
	err := raw.Control(func(fd uintptr) { info, failure = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO) })
	if err = errors.Join(err, failure); err != nil {
		return tcpCounts{}, err
	}
	var roundTrip time.Duration
	if info.Min_rtt != math.MaxUint32 {
		roundTrip = time.Duration(info.Min_rtt) * time.Microsecond
	}
	return tcpCounts{sent: info.Data_segs_out, resent: info.Total_retrans, needless: info.Dsack_dups,
		bytes: info.Bytes_acked + info.Bytes_received, roundTrip: roundTrip}, nil
}
