//go:build e2e

package e2e

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

const systemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// scratchRoot is an empty machine: a root directory below the test's temporary directory, with
// mount and network namespaces of its own. The host's /usr is mounted read-only.
type scratchRoot struct {
	t    *testing.T
	root string
	pid  string // of the process that holds the namespaces
}

const scratchSetup = `set -eu
mount --make-rprivate /
mount --bind "$1" "$1"
cd "$1"
chmod 755 .
umask 022
mkdir usr local etc var var/lib run srv home root proc dev tmp
chmod 1777 tmp
ln -s ../run var/run
for dir in bin sbin lib lib64; do
	if [ -L /$dir ]; then cp -P /$dir .; elif [ -d /$dir ]; then mkdir $dir; mount --bind -o ro /$dir $dir; fi
done
mount --bind -o ro /usr usr
mount --bind local usr/local
mount --rbind /proc proc
mount --rbind /dev dev
echo root:x:0:0:root:/root:/bin/sh >etc/passwd
echo root:x:0: >etc/group
echo 'hosts: files' >etc/nsswitch.conf
ip link set lo up
echo ready
exec cat`

func newScratchRoot(t *testing.T, tools ...string) *scratchRoot {
	t.Helper()
	for _, tool := range append(tools, "nsenter", "unshare", "setpriv", "chroot", "ip") {
		if _, err := exec.LookPath(tool); err != nil {
			fixture.Missing(t, "%v", err)
		}
	}
	if out, err := exec.Command("unshare", "--mount", "--net", "true").CombinedOutput(); err != nil {
		fixture.Missing(t, "a scratch root needs root and namespaces: %v: %s", err, out)
	}
	s := &scratchRoot{t: t, root: t.TempDir()}
	holder := exec.Command("unshare", "--mount", "--net", "sh", "-c", scratchSetup, "sh", s.root)
	var problems bytes.Buffer
	holder.Stderr = &problems
	in, err := holder.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := holder.StdoutPipe()
	if err == nil {
		err = holder.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		t.Fatalf("set up the scratch root: %v\n%s", holder.Wait(), &problems)
	}
	t.Cleanup(func() { _ = in.Close(); _ = holder.Wait() })
	s.pid = strconv.Itoa(holder.Process.Pid)
	return s
}

// command runs as root in the scratch root. No wrapper forks, so signals reach the command.
func (s *scratchRoot) command(ctx context.Context, env []string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "nsenter", append([]string{"--target", s.pid, "--mount", "--net", "chroot", s.root}, args...)...)
	cmd.Env, cmd.WaitDelay = append([]string{"PATH=" + systemPath}, env...), time.Second
	return cmd
}

func (s *scratchRoot) run(env []string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.t.Context(), startTime)
	defer cancel()
	out, err := s.command(ctx, env, args...).CombinedOutput()
	return string(bytes.TrimSpace(out)), err
}

// sh runs a script and fails the test on error.
func (s *scratchRoot) sh(script string) string {
	s.t.Helper()
	out, err := s.run(nil, "sh", "-ec", "umask 022\n"+script)
	if err != nil {
		s.t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return out
}

func (s *scratchRoot) write(path, content string, mode fs.FileMode) {
	s.t.Helper()
	s.sh("mkdir -p " + filepath.Dir(path))
	path = filepath.Join(s.root, path)
	if err := os.WriteFile(path, []byte(content), mode); err != nil {
		s.t.Fatal(err)
	}
	if err := os.Chmod(path, mode); err != nil {
		s.t.Fatal(err)
	}
}

// copyIn copies files and directories of the host into a directory.
func (s *scratchRoot) copyIn(dir string, paths ...string) {
	s.t.Helper()
	s.sh("mkdir -p " + dir)
	if out, err := exec.Command("cp", append([]string{"-RL", "-t", filepath.Join(s.root, dir)}, paths...)...).CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	s.sh("chmod -R a+rX " + dir)
}

// inNetwork calls listen on a thread in the scratch root's network namespace.
func (s *scratchRoot) inNetwork(listen func()) {
	s.t.Helper()
	inNamespace(s.t, fmt.Sprintf("/proc/%s/ns/net", s.pid), listen)
}

// inNamespace calls f on a thread in a network namespace.
func inNamespace(t testing.TB, path string, f func()) {
	t.Helper()
	if err := fixture.InNamespace(path, func() error { f(); return nil }); err != nil {
		t.Fatal(err)
	}
}

// scratchProcess is a daemon in a scratch root.
type scratchProcess struct {
	cmd  *exec.Cmd
	done chan struct{}
	log  string
}

func (s *scratchRoot) start(env []string, args ...string) *scratchProcess {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.t.TempDir(), "log"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close() // the process has its own descriptor
	p := &scratchProcess{cmd: s.command(s.t.Context(), env, args...), done: make(chan struct{}), log: log.Name()}
	p.cmd.Stdout, p.cmd.Stderr = log, log
	if err := p.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	go func() { _ = p.cmd.Wait(); close(p.done) }()
	s.t.Cleanup(func() {
		if <-p.done; s.t.Failed() { // the test's context has killed it
			s.t.Logf("log of the peer:\n%s", tail(p.log, 20))
		}
	})
	return p
}

// stop sends a signal and returns the exit code.
func (p *scratchProcess) stop(signal syscall.Signal) int {
	_ = p.cmd.Process.Signal(signal) // it may have ended
	<-p.done
	return p.cmd.ProcessState.ExitCode()
}
