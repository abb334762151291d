package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"
)

const (
	socketFile = "admin.sock" // datadir.SocketFile
	timeout    = 5 * time.Second
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if dir := os.Getenv("CLUSTER_DIR"); dir != "" && isReady(ctx, dir) {
		return
	}
	program, err := exec.LookPath("cluster-service")
	if err == nil {
		// Replaces this process, so that none is left when the engine kills a check that takes too long.
		err = syscall.Exec(program, []string{program, "health", "ready", "--timeout", left(ctx).String()}, os.Environ())
	}
	fmt.Fprintln(os.Stderr, "healthcheck: run cluster-service:", err)
	os.Exit(1)
}

// left returns the time until the deadline of ctx, so that both attempts together take no longer than one.
func left(ctx context.Context) time.Duration {
	deadline, _ := ctx.Deadline()
	return max(time.Until(deadline), time.Millisecond)
}

// isReady reports whether the peer that runs in dir says that it can accept writes.
func isReady(ctx context.Context, dir string) bool {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, socketFile))
		}}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://peer/health/ready", nil)
	if err != nil {
		return false
	}
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode < http.StatusMultipleChoices
}
