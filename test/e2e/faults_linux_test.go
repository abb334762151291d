//go:build e2e

package e2e

import (
	"context"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// regionLink has a round trip of 80 ms and carries 100 Mbit/s.
var regionLink = fixture.Link{Delay: 40 * time.Millisecond, Rate: 100e6 / 8}

// regionSettings are the manual's for peers in several regions.
var regionSettings = []string{"CLUSTER_REPLICATION_MIN=2", "CLUSTER_REPLICATION_MAX=2", "CLUSTER_RAFT_HEARTBEAT_TIMEOUT=1s"}

// Each property of the fixture's zones, NATs and disks takes effect, since other tests would also pass without it.
func TestFixtureFaults(t *testing.T) {
	t.Parallel()
	d := fixture.Start(t, fixture.Options{Bin: filepath.Dir(serviceBin), Dir: workDir(t), Bare: true, IPv6: true, Disks: true,
		Sites: fixture.InZones(1, "a", "b"), Link: regionLink, Env: regionSettings})
	checkFreeze(t, d.Peers[0])
	for _, p := range d.Peers {
		p.FreezeDisk()
		p.Kill()
	}
	d.Peers[0].FreezeDisk() // until the test ends
	a, b := d.Peers[0].Machine, d.Peers[1].Machine
	checkZoneFaults(t, d, a, b)
	checkNATs(t, d, a)

	old, old6 := b.IP, b.IP6
	b.Renumber()
	wantSource(t, a, b, old, "")
	wantSource(t, a, b, old6, "")
	wantSource(t, b, a, a.IP, b.IP)
	wantSource(t, b, a, a.IP6, b.IP6)

	const rate = 1e6
	a.Zone.SetLink(b.Zone, fixture.Link{Rate: rate})
	before, begun := a.Zone.BytesTo(b.Zone), time.Now()
	received := startStream(t, a, b, 2*time.Second)()
	if counted := a.Zone.BytesTo(b.Zone) - before; received == 0 || counted < received || float64(counted) > rate*time.Since(begun).Seconds() {
		t.Errorf("%d bytes were received and %d counted in %s at 1 MB/s", received, counted, time.Since(begun))
	}
}

func checkFreeze(t *testing.T, p *fixture.Peer) {
	p.FreezeDisk()
	written := make(chan error, 1)
	go func() { written <- os.Mkdir(p.Dir+"-probe", 0o700) }()
	select {
	case err := <-written:
		t.Fatalf("a write to a frozen disk returned %v", err)
	case <-time.After(200 * time.Millisecond):
	}
	p.ThawDisk()
	if err := <-written; err != nil {
		t.Fatal(err)
	}
}

func checkZoneFaults(t *testing.T, d *fixture.Deployment, a, b *fixture.Machine) {
	for _, fault := range []func(){a.Zone.CutOff, b.Zone.CutOff, b.CutOff, func() { a.CutFrom(b) }, func() { b.Lose(1) },
		func() { a.Zone.SetLink(b.Zone, fixture.Link{Loss: 1}) }} {
		fault()
		wantSource(t, a, b, b.IP, "")
		wantSource(t, a, b, b.IP6, "")
		d.Heal()
		a.Zone.SetLink(b.Zone, regionLink)
		for to, from := range map[string]string{b.IP: a.IP, b.IP6: a.IP6} {
			begun := time.Now()
			if wantSource(t, a, b, to, from); time.Since(begun) < 3*regionLink.Delay {
				t.Errorf("a handshake with %s took only %s", to, time.Since(begun))
			}
		}
	}
	a.Zone.CutOff()
	neighbour := d.NewMachineAt("neighbour", fixture.Site{Zone: "a"})
	wantSource(t, a, neighbour, neighbour.IP, a.IP)
	wantSource(t, d.NewMachine("nowhere"), a, a.IP, "")
	d.Heal()
}

func checkNATs(t *testing.T, d *fixture.Deployment, outside *fixture.Machine) {
	home := fixture.Site{Zone: "b", NAT: "home"}
	first, second, cloud := d.NewMachineAt("first", home), d.NewMachineAt("second", home), d.NewMachineAt("cloud", fixture.Site{OneToOneNAT: true})
	wantSource(t, first, outside, outside.IP, second.PublicIP())
	wantSource(t, first, second, second.IP, first.IP)
	wantSource(t, outside, first, first.PublicIP(), "")
	wantSource(t, outside, first, first.IP, "")
	wantSource(t, outside, cloud, cloud.IP, "")
	wantSource(t, cloud, outside, outside.IP, cloud.PublicIP())
	first.Renumber()
	cloud.Renumber()
	wantSource(t, second, cloud, cloud.PublicIP(), first.PublicIP())
}

// wantSource dials a machine at ip, and checks the source address that it sees. An empty one means that the dial must fail.
func wantSource(t *testing.T, from, to *fixture.Machine, ip, want string) {
	t.Helper()
	listener, limit, got := to.Listen(), time.Minute, ""
	defer listener.Close()
	if want == "" {
		limit = 250 * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	out, in, err := connectTo(ctx, from, ip, listener)
	if err == nil {
		got, _, _ = net.SplitHostPort(in.RemoteAddr().String())
		out.Close()
		in.Close()
	}
	if got != want {
		t.Errorf("%s dials %s at %s: the source is %q (%v), want %q", from.Name, to.Name, ip, got, err, want)
	}
}

// connectTo returns both ends of a new connection to a listener.
func connectTo(ctx context.Context, from *fixture.Machine, ip string, listener net.Listener) (out, in net.Conn, err error) {
	_, port, _ := net.SplitHostPort(listener.Addr().String())
	if out, err = from.Dial(ctx, "tcp", net.JoinHostPort(ip, port)); err == nil {
		in, err = listener.Accept()
	}
	return out, in, err
}

// startStream sends as much as one TCP connection can. The function waits for the end, and returns the bytes received.
func startStream(t testing.TB, from, to *fixture.Machine, length time.Duration) func() int64 {
	t.Helper()
	listener := to.Listen()
	defer listener.Close()
	out, in, err := connectTo(t.Context(), from, to.IP, listener)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), length)
	context.AfterFunc(ctx, func() { out.Close(); in.Close() })
	var received int64
	var running sync.WaitGroup
	running.Go(func() { _, _ = io.Copy(out, rand.NewChaCha8([32]byte{})) })
	running.Go(func() { received, _ = io.Copy(io.Discard, in) })
	return func() int64 { running.Wait(); cancel(); return received }
}

// numberedNoise returns size bytes that share no block with those of another number.
func numberedNoise(number int, size int64) io.Reader {
	return io.LimitReader(rand.NewChaCha8([32]byte{byte(number), byte(number >> 8), byte(number >> 16), byte(number >> 24)}), size)
}
