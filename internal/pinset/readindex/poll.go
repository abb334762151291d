package readindex

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

const (
	// pollTimeout limits a poll of all voters.
	pollTimeout = time.Second
	// The voters that answered such a poll first are the only ones asked for fastestPeriod, unless they
	// take fastestMargin longer than twice their time then.
	fastestPeriod = time.Second
	fastestMargin = 50 * time.Millisecond
)

// poll asks voters for their terms. It is not safe for concurrent use.
type poll struct {
	termOf func(context.Context, peer.ID) (uint64, error)

	fastest []peer.ID     // the voters that decided the last poll of all
	took    time.Duration // the duration of that poll
	at      time.Time     // its end
}

// confirms reports whether as many of the voters as needed are in term.
func (p *poll) confirms(ctx context.Context, term uint64, voters []peer.ID, needed int) bool {
	if needed == 0 {
		return true
	}
	fastest := slices.DeleteFunc(p.fastest, func(id peer.ID) bool { return !slices.Contains(voters, id) })
	if p.fastest = fastest; len(fastest) == needed && time.Since(p.at) < fastestPeriod &&
		p.ask(ctx, 2*p.took+fastestMargin, term, fastest, needed) != nil {
		return true
	}
	begun := time.Now()
	p.fastest = p.ask(ctx, pollTimeout, term, voters, needed)
	p.took, p.at = time.Since(begun), time.Now()
	return p.fastest != nil
}

// ask returns the first voters that are in term, as many as needed, or nil if there are too few.
func (p *poll) ask(ctx context.Context, timeout time.Duration, term uint64, voters []peer.ID, needed int) []peer.ID {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer cancel()
	answers := make(chan peer.ID, len(voters)) // "" for a voter that did not confirm
	call := func(id peer.ID) {
		if got, err := p.termOf(ctx, id); err != nil || got != term {
			id = ""
		}
		answers <- id
	}
	for i, id := range voters {
		if len(voters) == needed && i == needed-1 {
			call(id) // every answer is needed, so the last call can do without a goroutine
		} else {
			calls.Go(func() { call(id) })
		}
	}
	var agreed []peer.ID
	for left := len(voters); left > 0 && len(agreed)+left >= needed; left-- {
		if id := <-answers; id != "" {
			if agreed = append(agreed, id); len(agreed) == needed {
				return agreed
			}
		}
	}
	return nil
}
