//go:build e2e

package e2e

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

var idlePeriod = flag.Duration("idle-period", 30*time.Second, "how long BenchmarkIdleZones measures")

// BenchmarkIdleZones measures idle private peers in three distant zones: the IP packets between the zones, the
// share of a core that a peer uses, and the CPU time of one run of the image's health check.
func BenchmarkIdleZones(b *testing.B) {
	for _, c := range []struct {
		perZone   int
		heartbeat string
	}{{2, "1s"}, {2, "300ms"}, {8, "1s"}} {
		b.Run(fmt.Sprintf("peers=%d/heartbeat=%s", 3*c.perZone, c.heartbeat), func(b *testing.B) {
			paired(b, func(b *testing.B, program string) {
				check := imageCheck{[]string{"cluster-service", "health", "ready"}, 5 * time.Second} // that of the releases
				if program == "" {
					program, check = serviceBin, buildImageCheck(b)
				}
				d := fixture.Start(b, fixture.Options{Bin: filepath.Dir(program), Dir: workDir(b), Bare: true, Link: regionLink,
					Sites: fixture.InZones(c.perZone, "a", "b", "c"), Env: []string{"CLUSTER_RAFT_HEARTBEAT_TIMEOUT=" + c.heartbeat}})
				settle := 15 * time.Second
				if len(d.Peers) > 7 { // the connections of the joins close
					settle = 2 * time.Minute
				}
				pause(b.Context(), settle)
				measureIdleZones(b, d, check)
			})
		})
	}
}

// imageCheck is the HEALTHCHECK of a Dockerfile.
type imageCheck struct {
	command  []string
	interval time.Duration
}

func buildImageCheck(b *testing.B) imageCheck {
	program := filepath.Join(b.TempDir(), "healthcheck")
	build := exec.CommandContext(b.Context(), "go", "build", "-o", program, "./internal/daemon/admin/healthcheck")
	build.Dir = repoRoot
	if out, err := build.CombinedOutput(); err != nil {
		b.Fatalf("build the health check: %v\n%s", err, out)
	}
	return imageCheck{[]string{program}, 10 * time.Second}
}

func measureIdleZones(b *testing.B, d *fixture.Deployment, image imageCheck) {
	leader := d.Leader()
	all, leaders, bytes, began := exactCPUTime(b, d.Peers...), exactCPUTime(b, leader), d.BytesBetweenZones(), time.Now()
	pause(b.Context(), *idlePeriod)
	seconds := time.Since(began).Seconds()
	b.ReportMetric(float64(d.BytesBetweenZones()-bytes)/seconds*(24*time.Hour).Seconds()/1e9, "GB/day")
	b.ReportMetric(100*(exactCPUTime(b, d.Peers...)-all).Seconds()/seconds/float64(len(d.Peers)), "%core/peer")
	b.ReportMetric(100*(exactCPUTime(b, leader)-leaders).Seconds()/seconds, "%core/leader")

	const checks = 5
	var checking time.Duration
	for range checks {
		check := leader.Command(b.Context(), image.command[0], image.command[1:]...)
		if out, err := check.CombinedOutput(); err != nil {
			b.Fatalf("health ready: %v: %s", err, out)
		}
		checking += check.ProcessState.UserTime() + check.ProcessState.SystemTime()
	}
	b.ReportMetric(checking.Seconds()*1000/checks, "ms/check")
	b.ReportMetric(100*checking.Seconds()/checks/image.interval.Seconds(), "%core/check")
	b.ReportMetric(0, "ns/op")
}

// exactCPUTime reads the processes' CPU clocks. The ticks in /proc are too coarse for an idle peer.
func exactCPUTime(b *testing.B, peers ...*fixture.Peer) (sum time.Duration) {
	const schedulerClock = 2 // see clock_getcpuclockid(3)
	for _, p := range peers {
		var used unix.Timespec
		if err := unix.ClockGettime(int32(^p.PID()<<3|schedulerClock), &used); err != nil {
			b.Fatalf("read the CPU time of %s: %v", p.Name, err)
		}
		sum += time.Duration(used.Nano())
	}
	return sum
}
