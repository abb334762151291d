package mesh

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// RetryInterval is the time between attempts to reach a machine that does not answer.
const RetryInterval = 500 * time.Millisecond

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// Dialer makes TCP connections. While an attempt is unanswered it makes another every
// RetryInterval, because the kernel repeats its own after ever longer pauses.
type Dialer struct{}

// DialContext is like that of net.Dialer.
func (Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	return dialFunc(new(net.Dialer).DialContext).hedged(ctx, network, address)
}

func (dial dialFunc) hedged(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	later := make(chan net.Conn, 1)
	go func() {
		defer close(later)
		if !backoff.Sleep(ctx, RetryInterval) {
			return
		}
		if conn, _, err := dial.untilAnswered(ctx, network, address); err == nil {
			later <- conn
			cancel()
		}
	}()
	first, err := dial(ctx, network, address)
	cancel()
	if second := <-later; second != nil {
		if err != nil {
			return second, nil
		}
		_ = second.Close() // never used
	}
	return first, err
}

// untilAnswered dials every RetryInterval while there is no path, and returns how long the last attempt took.
func (dial dialFunc) untilAnswered(ctx context.Context, network, address string) (net.Conn, time.Duration, error) {
	for {
		began := time.Now()
		attempt, cancel := context.WithTimeout(ctx, RetryInterval)
		conn, err := dial(attempt, network, address)
		cancel()
		took := time.Since(began)
		if !NoPath(err) || ctx.Err() != nil || !backoff.Sleep(ctx, RetryInterval-took) {
			return conn, took, err
		}
	}
}

// NoPath reports whether a dial failed without an answer from the machine. A refusal is an answer.
func NoPath(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout() || errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.ENETUNREACH)
}
