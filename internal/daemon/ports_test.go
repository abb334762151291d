package daemon

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/libp2p/go-libp2p"

	"github.com/holdfast-ipfs/holdfast/config"
)

func TestBusySwarmPortIsNamed(t *testing.T) {
	host, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"))
	if err != nil {
		t.Fatal(err)
	}
	defer host.Close()
	packets, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer packets.Close()
	tcp := host.Addrs()[0].String()
	udp := fmt.Sprintf("/ip4/127.0.0.1/udp/%d/quic-v1", packets.LocalAddr().(*net.UDPAddr).Port)

	c := config.New()
	c.ClusterListen, c.IPFSSwarm = []string{tcp}, []string{"/ip4/127.0.0.1/tcp/0", udp}
	err = checkSwarmPorts(c)
	if err == nil {
		t.Fatal("two busy addresses were not noticed")
	}
	for _, want := range []string{"cluster.listen", tcp, "CLUSTER_CLUSTER_LISTEN", "ipfs.swarm", udp} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("the error does not name %s: %v", want, err)
		}
	}
	for _, browser := range []string{udp + "/webtransport", strings.Replace(udp, "quic-v1", "webrtc-direct", 1)} {
		if checkFree(browser) == nil {
			t.Errorf("%s is busy, and that was not noticed", browser)
		}
	}
	c.ClusterListen, c.IPFSSwarm = []string{"/ip4/127.0.0.1/tcp/0/ws"}, []string{"/ip4/127.0.0.1/udp/0/quic-v1", "/dns4/localhost/tcp/0"}
	if err := checkSwarmPorts(c); err != nil {
		t.Errorf("free addresses: %v", err)
	}
}

// Kubo's default addresses must not stop a peer on a machine without IPv6.
func TestMissingIPv6IsNoBusyPort(t *testing.T) {
	failure := func(errno syscall.Errno) error {
		return &net.OpError{Op: "listen", Err: os.NewSyscallError("socket", errno)}
	}
	if !lacksIPv6("/ip6/::/udp/4001/webrtc-direct", failure(syscall.EAFNOSUPPORT)) {
		t.Error("a kernel without IPv6 stops the start")
	}
	if lacksIPv6("/ip6/::/tcp/4001", failure(syscall.EADDRINUSE)) || lacksIPv6("/ip6/2001:db8::1/tcp/4001", failure(syscall.EADDRNOTAVAIL)) {
		t.Error("a busy port or a wrong address is not reported")
	}
}
