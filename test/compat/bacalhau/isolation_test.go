package bacalhau

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	root    = "../../.."
	example = "examples/bacalhau/"

	isolatedVariable = "BACALHAU_TEST_ISOLATED"
)

// isolated reports whether the test is in its own network namespace. If not, it runs the test again in one.
func isolated(t *testing.T) bool {
	t.Helper()
	if os.Getenv(isolatedVariable) != "" {
		if interfaces, err := net.Interfaces(); err != nil || len(interfaces) != 1 || interfaces[0].Flags&net.FlagLoopback == 0 {
			t.Fatalf("refusing to run with the network interfaces %v (%v)", interfaces, err)
		}
		return true
	}
	if os.Getenv("BACALHAU") == "" {
		// With -n, go builds the tool and prints its path without running it. Downloads need the network.
		t.Setenv("BACALHAU", run(t, "go", "-C", "test/compat/bacalhau", "tool", "-n", "bacalhau"))
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	// When the first process of a PID namespace ends, the kernel kills the others.
	again := exec.CommandContext(t.Context(), "unshare", "--net", "--map-root-user", "--pid", "--kill-child", "--mount-proc",
		"sh", "-c", `ip link set lo up && exec "$@"`, "sh", self, "-test.v", "-test.timeout", "10m", "-test.run", "^"+t.Name()+"$")
	again.Env = append(os.Environ(), isolatedVariable+"=1")
	out, err := again.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
	return false
}

// run runs a program in the root of the repository, and returns its trimmed output.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir, cmd.Stderr = root, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// TestWrapper checks bacalhau.sh with a script in the place of Bacalhau.
func TestWrapper(t *testing.T) {
	dir := t.TempDir()
	stub := filepath.Join(dir, "stub")
	write(t, stub, "#!/bin/sh\nenv\n")
	t.Setenv("BACALHAU", stub)
	if !isolated(t) {
		return
	}
	t.Setenv("BACALHAU_API_HOST", "0.0.0.0")
	t.Setenv("AWS_PROFILE", "default")
	env := strings.Split(run(t, example+"bacalhau.sh", dir, "version"), "\n")
	for _, want := range []string{
		"AWS_EC2_METADATA_DISABLED=true", "BACALHAU_DISABLEANALYTICS=true", "BACALHAU_UPDATECONFIG_INTERVAL=0",
		"BACALHAU_API_HOST=127.0.0.1", "BACALHAU_ORCHESTRATOR_HOST=127.0.0.1", "DOCKER_HOST=unix://" + dir + "/no-docker.sock",
	} {
		if !slices.Contains(env, want) {
			t.Errorf("%s is missing from %q", want, env)
		}
	}
	if slices.Contains(env, "AWS_PROFILE=default") {
		t.Error("the caller's environment was passed on")
	}

	run(t, "ip", "link", "add", "left", "type", "veth", "peer", "name", "right")
	out, err := exec.CommandContext(t.Context(), filepath.Join(root, example, "bacalhau.sh"), dir, "version").CombinedOutput()
	if err == nil || !bytes.HasPrefix(out, []byte("refusing to run")) {
		t.Errorf("with more interfaces than the loopback: %v\n%s", err, out)
	}
}
