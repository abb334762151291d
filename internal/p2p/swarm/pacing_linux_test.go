package swarm

import (
	"math"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestOnlyDistantConnectionsArePaced(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	for roundTrip, want := range map[time.Duration]bool{0: false, pacedFrom - 1: false, pacedFrom: true} {
		conn, err := net.Dial("tcp", listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		raw, limit := socketOf(conn), 0
		paceFor(raw, roundTrip)
		if failure := raw.Control(func(fd uintptr) {
			limit, err = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE)
		}); failure != nil || err != nil {
			t.Fatal(failure, err)
		}
		if paced := limit == math.MaxInt32; paced != want {
			t.Errorf("a round trip of %s gives the limit %d", roundTrip, limit)
		}
	}
}
