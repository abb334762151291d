package target

import (
	"context"
	"io"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// maxBurst is the most that a limited transfer moves at once.
const maxBurst = 256 << 10

// A limiter is the bandwidth limit that the transfers of a target share. Nil means no limit.
type limiter struct{ bytes *rate.Limiter }

func newLimiter(bytesPerSecond uint64) *limiter {
	if bytesPerSecond == 0 {
		return nil
	}
	burst := min(max(bytesPerSecond/10, 1), maxBurst)
	return &limiter{bytes: rate.NewLimiter(rate.Limit(bytesPerSecond), int(burst))}
}

// reader returns r under the limit. It fails once ctx is done.
func (l *limiter) reader(ctx context.Context, r io.Reader) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		if err := ctx.Err(); err != nil {
			return 0, err
		}
		if l == nil {
			return r.Read(p)
		}
		n, err := r.Read(p[:min(len(p), l.bytes.Burst())])
		// WaitN would fail before the deadline of ctx, with an error of its own.
		if !backoff.Sleep(ctx, l.bytes.ReserveN(time.Now(), n).Delay()) {
			return n, ctx.Err()
		}
		return n, err
	})
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

type readCloser struct {
	io.Reader
	io.Closer
}
