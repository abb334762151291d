package peerread

import (
	"context"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// lostGrace is how long a read that stores nothing waits for bitswap once the members know that a block is lost.
const lostGrace = 5 * time.Second

// Lost returns the error with which the read in ctx has given up a block of lost shards, or nil. boxo replaces
// that error if it has requested several blocks together.
func Lost(ctx context.Context) error {
	if r, ok := ctx.Value(readKey{}).(*read); ok {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.lost
	}
	return nil
}

// loss ends a fetch whose blocks are in lost shards.
type loss struct {
	err     error
	expired <-chan time.Time // nil without err
}

// note takes the result of an attempt, or nil after a block from bitswap.
func (l *loss) note(err error) {
	if api.ReasonOf(err) != api.ReasonIncomplete {
		*l = loss{}
	} else if l.err == nil {
		*l = loss{err, time.After(lostGrace)}
	}
}

func (r *read) giveUp(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = err
	return err
}
