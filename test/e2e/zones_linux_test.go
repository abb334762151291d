//go:build e2e

package e2e

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ipfs/holdfast/client"
	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// zone is a network namespace whose only link is a TUN device. The test carries the packets between
// zones itself, so it needs no netem in the kernel.
type zone struct {
	t         testing.TB
	ip        string
	namespace string // path of the namespace
	device    *os.File
}

// link describes the path between any two zones, in each direction.
type link struct {
	delay      time.Duration
	loss       float64 // share of the packets
	rate       float64 // bytes per second, with a queue as long as the delay
	congestion string  // TCP's congestion control, or "" for the system's
}

// newZones creates n connected zones. It skips the test without the right to do so.
func newZones(t testing.TB, n int, between link) []*zone {
	t.Helper()
	if _, err := os.Stat("/dev/net/tun"); err != nil || os.Getuid() != 0 {
		fixture.Missing(t, "zones need root and /dev/net/tun")
	}
	var routers sync.WaitGroup
	t.Cleanup(routers.Wait) // after the devices are closed
	zones := make([]*zone, n)
	for i := range zones {
		zones[i] = newZone(t, fmt.Sprintf("192.0.2.%d", i+1), between.congestion)
	}
	for i, z := range zones {
		paths := make([]*path, n)
		for k, to := range zones {
			paths[k] = &path{link: between, travelling: make(chan packet, 1<<14)}
			routers.Go(func() { paths[k].deliver(to) })
		}
		routers.Go(func() { z.route(paths, rand.New(rand.NewPCG(uint64(i), 0))) })
	}
	return zones
}

func newZone(t testing.TB, ip, congestion string) *zone {
	t.Helper()
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &unix.SysProcAttr{Cloneflags: unix.CLONE_NEWNET}
	if err := holder.Start(); err != nil {
		fixture.Missing(t, "cannot create a network namespace: %v", err)
	}
	t.Cleanup(func() { _ = holder.Process.Kill(); _ = holder.Wait() })
	z := &zone{t: t, ip: ip, namespace: fmt.Sprintf("/proc/%d/ns/net", holder.Process.Pid)}
	z.do(func() error {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
		if err != nil {
			return err
		}
		request, err := unix.NewIfreq("wan")
		if err == nil {
			request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
			err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
		}
		z.device = os.NewFile(uintptr(fd), "tun")
		return err
	})
	t.Cleanup(func() { _ = z.device.Close() })
	setUp := "ip link set lo up && ip address add " + ip + "/24 dev wan && ip link set wan txqueuelen 10000 up"
	if congestion != "" {
		setUp += " && ip route replace 192.0.2.0/24 dev wan congctl " + congestion
	}
	if out, err := exec.Command("nsenter", "--net="+z.namespace, "sh", "-c", setUp).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", setUp, err, out)
	}
	return z
}

// do calls f in the zone, so that the sockets and devices that it opens belong there.
func (z *zone) do(f func() error) {
	z.t.Helper()
	var err error
	if inNamespace(z.t, z.namespace, func() { err = f() }); err != nil {
		z.t.Fatal(err)
	}
}

type packet struct {
	data []byte
	due  time.Time
}

// path carries the packets from one zone to another.
type path struct {
	link
	travelling chan packet
	free       time.Time // when the queued packets will have left
}

// route sends the zone's IPv4 packets on their paths until its device is closed.
func (z *zone) route(paths []*path, random *rand.Rand) {
	for {
		data := make([]byte, 1500)
		n, err := z.device.Read(data)
		if err != nil {
			break
		}
		const lastOfDestination = 19
		if to := int(data[lastOfDestination]) - 1; data[0]>>4 == 4 && to >= 0 && to < len(paths) {
			paths[to].send(data[:n], random)
		}
	}
	for _, p := range paths {
		close(p.travelling)
	}
}

func (p *path) send(data []byte, random *rand.Rand) {
	queued := max(time.Until(p.free), 0)
	if queued <= p.delay && random.Float64() >= p.loss {
		p.free = time.Now().Add(queued + time.Duration(float64(len(data))/p.rate*float64(time.Second)))
		p.travelling <- packet{data, p.free.Add(p.delay)}
	}
}

func (p *path) deliver(to *zone) {
	for next := range p.travelling {
		pause(to.t.Context(), time.Until(next.due))
		_, _ = to.device.Write(next.data) // fails only once the test has ended
	}
}

// tcpRate returns the bytes per second of one TCP stream to another zone.
func (z *zone) tcpRate(to *zone, duration time.Duration) float64 {
	z.t.Helper()
	var listener net.Listener
	var out net.Conn
	to.do(func() (err error) { listener, err = net.Listen("tcp", to.ip+":0"); return err })
	defer listener.Close()
	z.do(func() (err error) { out, err = net.Dial("tcp", listener.Addr().String()); return err })
	var sending sync.WaitGroup
	defer sending.Wait()
	defer out.Close()
	sending.Go(func() { _, _ = io.Copy(out, rand.NewChaCha8([32]byte{})) })
	in, err := listener.Accept()
	if err != nil {
		z.t.Fatal(err)
	}
	defer in.Close()
	_ = in.SetReadDeadline(time.Now().Add(duration))
	n, _ := io.Copy(io.Discard, in) // ends at the deadline
	return float64(n) / duration.Seconds()
}

// newZonedCluster starts one peer in each zone. The test reaches their REST APIs through Unix sockets.
func newZonedCluster(t testing.TB, program string, zones []*zone, settings map[string]string) *testCluster {
	t.Helper()
	c := &testCluster{t: t, base: workDir(t)}
	for i, z := range zones {
		p := newPeer(t, c.base, fmt.Sprint("peer", i), settings)
		p.program = program
		wrapper, socket := filepath.Join(c.base, p.name+".sh"), "/unix"+filepath.Join(c.base, p.name+".sock")
		script := fmt.Sprintf("#!/bin/sh\nexec nsenter --net=%s '%s' \"$@\"\n", z.namespace, p.binary())
		err := os.WriteFile(wrapper, []byte(script), 0o700)
		if err == nil {
			p.rest, err = client.New(client.Config{Addrs: []string{socket}, Timeout: 30 * time.Second})
		}
		if err != nil {
			t.Fatal(err)
		}
		p.program = wrapper
		p.env["CLUSTER_TAGS"] = fmt.Sprint("zone=", i)
		p.env["CLUSTER_RESTAPI_LISTEN"] = socket
		p.env["CLUSTER_CLUSTER_LISTEN"] = "/ip4/" + z.ip + "/tcp/9096"
		p.env["CLUSTER_IPFS_SWARM"] = "/ip4/" + z.ip + "/tcp/4001"
		if i == 0 {
			p.mustService("init", "--private")
		} else {
			p.mustService("join", "--private", c.token())
		}
		p.startReady()
		c.peers = append(c.peers, p)
	}
	c.waitHealthy()
	return c
}
