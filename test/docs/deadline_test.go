//go:build e2e

package docs

import (
	"bytes"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"
)

// outputWithin is CombinedOutput with a time limit for the command and all the processes that it starts. They get
// SIGQUIT, so that Go programs print where they wait, and then SIGKILL.
func outputWithin(limit time.Duration, cmd *exec.Cmd) ([]byte, error) {
	const grace = 10 * time.Second
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.WaitDelay = grace // fails a script that leaves a process behind
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	signal := func(s syscall.Signal) { _ = syscall.Kill(-cmd.Process.Pid, s) } // the group may have ended
	quit := time.AfterFunc(limit, func() { signal(syscall.SIGQUIT) })
	kill := time.AfterFunc(limit+grace, func() { signal(syscall.SIGKILL) })
	err := cmd.Wait()
	kill.Stop()
	if !quit.Stop() {
		signal(syscall.SIGKILL)
		err = fmt.Errorf("stopped after %s", limit)
	}
	return out.Bytes(), err
}

func TestScriptThatHangsIsStopped(t *testing.T) {
	out, err := outputWithin(time.Second, exec.Command("bash", "-ec", "echo begun; sleep 1000 | cat; echo ended"))
	if err == nil || !strings.Contains(err.Error(), "stopped after") || bytes.Contains(out, []byte("ended\n")) {
		t.Errorf("got %v, with the output %q", err, out)
	}
}
