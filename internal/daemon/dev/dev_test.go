package dev

import (
	"fmt"
	"net"
	"strings"
	"testing"
)

// A port conflict, as with a local IPFS node, names the --shift that avoids it.
func TestPortsInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	port := l.Addr().(*net.TCPAddr).Port
	shift := port - 9094 // the REST API of the first peer
	if shift < 0 || shift > maxShift {
		t.Skipf("the machine gave port %d", port)
	}
	c, err := New(Options{Peers: 1, Dir: t.TempDir(), Shift: shift, Environment: func(string) (string, bool) { return "", false }})
	if err != nil {
		t.Fatal(err)
	}
	err = c.Run(t.Context(), func([]Peer) { t.Error("it runs") })
	if err == nil || !strings.Contains(err.Error(), fmt.Sprint(port)) || !strings.Contains(err.Error(), fmt.Sprintf("--shift %d", shift+nextShift)) {
		t.Errorf("%v", err)
	}
}
