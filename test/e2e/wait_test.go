//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"strconv"
	"sync/atomic"
	"testing"
	"time"
)

// The shortest and the longest delay between checks in eventually.
const (
	pollInterval    = 50 * time.Millisecond
	maxPollInterval = 300 * time.Millisecond
)

// eventually calls check until it returns nil. After limit it fails the test with the last error.
func eventually(t testing.TB, limit time.Duration, what string, check func(ctx context.Context) error) {
	t.Helper()
	if err := poll(t.Context(), limit, check); err != nil {
		t.Fatalf("%s: not within %s: %v", what, limit, err)
	}
}

// poll calls check until it returns nil. After limit it returns the last error.
func poll(ctx context.Context, limit time.Duration, check func(ctx context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last error
	for {
		began := time.Now()
		err := check(ctx)
		if err == nil {
			return nil
		}
		if ctx.Err() == nil || last == nil {
			last = err // an error caused by the limit is less informative than the previous one
		}
		// A costly check, such as one that runs cluster-ctl, must not keep a core busy.
		select {
		case <-time.After(min(max(pollInterval, 2*time.Since(began)), maxPollInterval)):
		case <-ctx.Done():
			return last
		}
	}
}

// pause sleeps for d. Use it for random timing, and eventually to wait for a condition.
func pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// seeded returns the test's random source and logs its seed.
func seeded(t testing.TB) *rand.Rand {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv("E2E_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("E2E_SEED: %v", err)
		}
	}
	t.Logf("E2E_SEED=%d", seed)
	return rand.New(rand.NewPCG(seed, 0))
}

// sized returns the size at which a test runs: one that is just enough, or the full one with FULL_SIZE=1.
func sized(enough, full int) int {
	if os.Getenv("FULL_SIZE") != "" {
		return full
	}
	return enough
}

// lastPort is where freePort resumes its search. Ports come from below the ephemeral range, so that
// an outgoing connection cannot take the port of a restarting peer.
var lastPort atomic.Uint32

const firstPort, ports = 10240, 20000

// freePort returns an unused TCP port.
func freePort(t testing.TB) int {
	t.Helper()
	lastPort.CompareAndSwap(0, uint32(os.Getpid()*40%ports)+1)
	for range ports {
		port := firstPort + int(lastPort.Add(1))%ports
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		return port
	}
	t.Fatal("there is no free port")
	return 0
}
