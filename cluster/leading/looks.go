package leading

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// lookPause is how long the peers are not asked after somebody has begun to wait
// for their answer: others join him.
const lookPause = 250 * time.Millisecond

// lookBatch is how many pins the peers are asked about at once.
const lookBatch = 256

// lookLatest is how long one waits at most to look how far the peers are.
const lookLatest = 10 * time.Second

// looks ask the peers about many pins at once for those who each wait for one.
type looks struct {
	ask func(context.Context, []api.Pin, api.StatusQuery) []api.GlobalPinInfo

	mu   sync.Mutex
	next *look // not begun yet
}

type look struct {
	pins  []api.Pin
	infos []api.GlobalPinInfo
	done  chan struct{} // closed when infos are there
}

// at waits for some time, lookLatest at most, and returns how far each peer is with
// a pin then. Errors: that of ctx, which all who look share; unavailable, when
// nobody can be asked.
func (l *looks) at(ctx context.Context, pin api.Pin, wait time.Duration) (api.GlobalPinInfo, error) {
	if !backoff.Sleep(ctx, min(wait, lookLatest)) {
		return api.GlobalPinInfo{}, ctx.Err()
	}
	l.mu.Lock()
	mine := l.next
	first := mine == nil
	if first {
		mine = &look{done: make(chan struct{})}
		l.next = mine
	}
	place := len(mine.pins)
	mine.pins = append(mine.pins, pin)
	l.mu.Unlock()
	if first {
		backoff.Sleep(ctx, lookPause) // others join
		l.mu.Lock()
		l.next = nil
		l.mu.Unlock()
		for batch := range slices.Chunk(mine.pins, lookBatch) {
			mine.infos = append(mine.infos, l.ask(ctx, batch, api.StatusQuery{})...)
		}
		close(mine.done)
	}
	select {
	case <-mine.done:
		if place >= len(mine.infos) { // this peer is about to stop, and knows no members any more
			return api.GlobalPinInfo{}, api.Errorf(api.CodeUnavailable, "no peer could be asked about %s", pin.Cid)
		}
		return mine.infos[place], ctx.Err()
	case <-ctx.Done():
		return api.GlobalPinInfo{}, ctx.Err()
	}
}
