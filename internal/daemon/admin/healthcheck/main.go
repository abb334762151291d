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
	if dir := os.Getenv("CLUSTER_DIR"); dir != "" && isReady(dir) {
		return
	}
	program, err := exec.LookPath("cluster-service")
	if err == nil {
		// Replaces this process, so that none is left when the engine kills a check that takes too long.
		err = syscall.Exec(program, []string{program, "health", "ready"}, os.Environ())
	}
	fmt.Fprintln(os.Stderr, "healthcheck: run cluster-service:", err)
	os.Exit(1)
}

// isReady reports whether the peer that runs in dir says that it can accept writes.
func isReady(dir string) bool {
	client := http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "unix", filepath.Join(dir, socketFile))
		}}}
	response, err := client.Get("http://peer/health/ready")
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode < http.StatusMultipleChoices
}
