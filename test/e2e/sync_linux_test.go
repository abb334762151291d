//go:build e2e

package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

// A customer's first sync is killed and resumed through the load balancer. Another customer with the same files reuses nothing.
func TestSyncThroughBalancer(t *testing.T) {
	t.Parallel()
	d := deploy(t)
	dir := filepath.Join(d.Alice.Home, "site")
	writeTree(t, dir, 20, 4, 1<<20)
	sync := "cluster-ctl --enc json sync --name site " + dir
	parse := func(out string) (result struct {
		Cid     string
		New     int `json:"new_bytes"`
		Reused  int `json:"reused_bytes"`
		Retired []string
	}) {
		if err := json.Unmarshal([]byte(out), &result); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return result
	}
	// The connection stalls after the first part, which has 8 MiB. The kernel later sends up to 4 MiB that it has buffered.
	d.Alice.Shell(`nft 'add table ip stall; add chain ip stall out { type filter hook output priority 0; };
		add rule ip stall out quota over 11 mbytes drop'`)
	interrupted := d.Alice.Command(t.Context(), "cluster-ctl", "sync", "--name", "site", dir)
	if err := interrupted.Start(); err != nil {
		t.Fatal(err)
	}
	d.Admin.Shell(customerFunctions + `until says 'unfinished sync' cluster-ctl status --namespace alice --filter pinned; do sleep 0.2; done`) // soon could miss it
	if err := interrupted.Process.Kill(); err != nil || interrupted.Wait() == nil {
		t.Fatalf("the first run was not interrupted: %v", err)
	}
	d.Alice.Shell(customerFunctions + `nft delete table ip stall; says unfinished cluster-ctl sync --list --name site`)
	first := parse(d.Alice.Shell(sync))
	if first.Reused < 8<<20 || first.New == 0 {
		t.Errorf("the resumed run: %+v", first)
	}
	if got := parse(d.Bob.Shell(sync)); got.Reused != 0 || got.Cid != first.Cid {
		t.Errorf("the other customer's run: %+v", got)
	}
	flipByte(t, filepath.Join(dir, "0", "1"), 0)
	second := parse(d.Alice.Shell(sync))
	if second.New > 300<<10 || !slices.Equal(second.Retired, []string{first.Cid}) {
		t.Errorf("the update: %+v", second)
	}
	d.Alice.Shell(customerFunctions + `one() { test "$(cluster-ctl pin ls --count)" = 1; }; soon one
		cluster-ctl get --name site -o copy && diff -r copy ` + dir)
	d.Bob.Shell(customerFunctions + `says '^` + first.Cid + ` | 1 | .* | newest$' cluster-ctl sync --list --name site`)

	// The options hold for a copy of the directory in another place, without the file of rules.
	d.Bob.Shell(customerFunctions + `mkdir -p here/w there && cd here && echo 1 >w/index.html && touch w/key.pem w/notes && echo /w/notes >.gitignore
		cluster-ctl sync w --name www --keep 10 --replication 3 --cid-version 1 --ignore 'w/*.pem' --ignore-rules-path .gitignore
		cp -r w ../there/copy && cd ../there/copy && echo 2 >index.html && root=$(cluster-ctl sync -Q . --name www)
		test "$root" = "$(cluster-ctl add -Q -r --cid-version 1 --ignore key.pem --ignore notes --no-pin .)"
		test "$(cluster-ctl sync --list --name www | wc -l)" = 2
		says 'Repl. Factor: 3--3' cluster-ctl pin ls "$root"`)
}

// writeTree writes files of random content, perDirectory in each directory below dir.
func writeTree(t testing.TB, dir string, files, perDirectory, size int) {
	random, data := rand.NewChaCha8([32]byte{}), make([]byte, size)
	for i := range files {
		parent := filepath.Join(dir, fmt.Sprint(i/perDirectory))
		if i%perDirectory == 0 {
			_ = os.MkdirAll(parent, 0o700) // the write reports a failure
		}
		_, _ = random.Read(data) // cannot fail
		if err := os.WriteFile(filepath.Join(parent, fmt.Sprint(i)), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func flipByte(t testing.TB, path string, at int) {
	data, err := os.ReadFile(path)
	if err == nil {
		data[at]++
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// BenchmarkSyncOneByte reports all loopback traffic, as a share of a directory of 40 MiB with two copies, for sync and
// for the newest release's add after one byte has changed. Each of three peers takes one request. Run it on an idle machine.
func BenchmarkSyncOneByte(b *testing.B) {
	const size = 40 << 20
	for _, files := range []int{1000, 10} {
		b.Run(fmt.Sprint("files=", files), func(b *testing.B) {
			dir := b.TempDir()
			writeTree(b, dir, files, 50, size/files)
			measure := func(program string, command ...string) {
				c := newClusterOf(b, program, 3, nil)
				command = append(command, "-Q", "--wait", "--name", "site", "--replication", "2", dir)
				c.peers[0].mustCtl(time.Minute, command...)
				var shares []float64
				began := time.Now()
				for i, p := range c.peers {
					flipByte(b, filepath.Join(dir, "0", "1"), i)
					before := loopbackBytes(b)
					p.mustCtl(time.Minute, command...)
					shares = append(shares, 100*float64(loopbackBytes(b)-before)/size)
				}
				b.ReportMetric(time.Since(began).Seconds()/3, command[0]+"-s")
				b.ReportMetric((shares[0]+shares[1]+shares[2])/3, command[0]+"-mean-%")
				b.ReportMetric(slices.Max(shares), command[0]+"-max-%")
				for _, p := range c.peers {
					p.kill()
				}
			}
			measure(releaseProgram(b), "add", "-r")
			measure("", "sync")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// BenchmarkSyncMillionFiles reports the peak memory of cluster-ctl for a first upload and for an update.
func BenchmarkSyncMillionFiles(b *testing.B) {
	for _, perDirectory := range []int{1000, 1_000_000} {
		b.Run(fmt.Sprint("per-directory=", perDirectory), func(b *testing.B) {
			dir, p := b.TempDir(), newClusterOf(b, "", 1, nil).peers[0]
			writeTree(b, dir, 1_000_000, perDirectory, 16)
			for _, run := range []string{"first", "update"} {
				flipByte(b, filepath.Join(dir, "0", "1"), 0)
				cmd, began := exec.CommandContext(b.Context(), ctlBin, "--host", loopback(p.ports.rest), "sync", "--name", "many", dir), time.Now()
				if out, err := cmd.CombinedOutput(); err != nil {
					b.Fatalf("%v: %s", err, out)
				}
				b.ReportMetric(time.Since(began).Seconds(), run+"-s")
				b.ReportMetric(float64(cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss>>10), run+"-MiB")
			}
			b.ReportMetric(float64(procField(b, fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid), "VmHWM:", 0)>>10), "peer-MiB")
			b.ReportMetric(0, "ns/op")
		})
	}
}
