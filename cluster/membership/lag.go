package membership

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

// maxVoterLag is the most that a learner may lag and be promoted. It allows for reports being 2 s
// apart. A voter further behind would stall every write that needs its vote (Raft thesis, section 4.2.1).
const maxVoterLag = 5 * time.Second

// maxProgressSamples is how many samples of the applied log index are kept: about a minute's worth.
const maxProgressSamples = 120

// unknownLag is the lag of a member that is behind by an unknown time.
const unknownLag = time.Duration(math.MaxInt64)

// progress records when the leader applied which index, to measure follower lag in time. Lag in
// entries means little, because an entry holds one pin or a thousand.
type progress struct {
	mu      sync.Mutex
	samples []progressSample // oldest first
	began   time.Time        // start of this leadership term
}

// progressSample is the time at which the leader first saw a log index applied.
type progressSample struct {
	index uint64
	at    time.Time
}

// reset starts a new leadership term.
func (p *progress) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.samples, p.began = p.samples[:0], time.Now()
}

// isNewLeader reports whether this leader may still lack current reports. The first ones are sent
// before the followers have applied the term's first entry.
func (p *progress) isNewLeader() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.began) < maxVoterLag
}

// newLeaderRetryInterval is the delay between the attempts of retryWhileNew.
const newLeaderRetryInterval = 100 * time.Millisecond

// retryWhileNew retries try after a conflict for as long as this leader is too new to know the
// peers' state.
func (p *progress) retryWhileNew(ctx context.Context, try func() error) error {
	for {
		err := try()
		if !errors.Is(err, api.ErrConflict) || !p.isNewLeader() || !backoff.Sleep(ctx, newLeaderRetryInterval) {
			return err
		}
	}
}

// record notes when the leader first saw a log index applied, dropping the oldest sample if full.
func (p *progress) record(index uint64, at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n := len(p.samples); n > 0 && p.samples[n-1].index >= index {
		return
	}
	if len(p.samples) == maxProgressSamples {
		p.samples = slices.Delete(p.samples, 0, 1)
	}
	p.samples = append(p.samples, progressSample{index: index, at: at})
}

// lag returns a lower bound on how long a member at index has been behind. It is 0 if the member is
// current, and unknownLag if no sample is old enough.
func (p *progress) lag(index uint64, now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	missing, _ := slices.BinarySearchFunc(p.samples, index+1, func(s progressSample, wanted uint64) int {
		return cmp.Compare(s.index, wanted)
	})
	switch {
	case len(p.samples) > 0 && missing == len(p.samples):
		return 0
	case missing == 0:
		return unknownLag
	}
	return now.Sub(p.samples[missing].at)
}
