package mesh

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// fakePath is down for a time from now, and then answers after roundTrip.
type fakePath struct {
	down, roundTrip time.Duration
	during, after   error // nil during the outage drops the packets
}

func (p fakePath) dialer() dialFunc {
	back := time.Now().Add(p.down)
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		if time.Now().Before(back) {
			if p.during != nil {
				return nil, p.during
			}
			<-ctx.Done()
		}
		if !backoff.Sleep(ctx, p.roundTrip) {
			return nil, ctx.Err()
		}
		if p.after != nil {
			return nil, p.after
		}
		conn, _ := net.Pipe()
		return conn, nil
	}
}

func TestOnlyAnOutageReplacesAConnection(t *testing.T) {
	const far = 80 * time.Millisecond
	for name, c := range map[string]struct {
		path     fakePath
		replaced bool
	}{
		"outage":              {fakePath{down: 15100 * time.Millisecond, roundTrip: far}, true},
		"no route":            {fakePath{down: 15 * time.Second, during: syscall.EHOSTUNREACH}, true},
		"restarted meanwhile": {fakePath{down: 15 * time.Second, after: syscall.ECONNREFUSED}, true},
		"frozen process":      {fakePath{roundTrip: far}, false},
		"lost packets":        {fakePath{down: 1900 * time.Millisecond, roundTrip: far}, false},
		"saturated link":      {fakePath{roundTrip: 5 * time.Second}, false},
		"behind NAT":          {fakePath{down: time.Hour}, false},
		"no file descriptors": {fakePath{down: 15 * time.Second, during: syscall.EMFILE}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			back := time.Now().Add(c.path.down)
			if replaced := c.path.dialer().awaitRecovery(ctx, "", func() {}); replaced != c.replaced || replaced && time.Since(back) > time.Second {
				t.Errorf("%s: replaced is %t, %s after the link", name, replaced, time.Since(back))
			}
		})
	}
}

func TestDialSucceedsSoonAfterTheLinkReturns(t *testing.T) {
	for _, path := range []fakePath{{}, {down: 3100 * time.Millisecond}, {roundTrip: 2 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			if _, err := path.dialer().hedged(t.Context(), "", ""); err != nil || time.Since(began) > path.down+path.roundTrip+RetryInterval {
				t.Errorf("%+v: %v after %s", path, err, time.Since(began))
			}
		})
	}
}
