package scrub

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/storage/packscrub"
)

const (
	diskRate   = 180e6 // bytes per second
	leafBytes  = 256 << 10
	lookupTime = 500 * time.Microsecond // a few reads of an SSD
	day        = 24 * time.Hour
)

// packedPeer has all its blocks in packs, on six equal disks.
type packedPeer struct {
	*peer
	read   [6]uint64 // bytes of each disk
	round  packscrub.Round
	used   atomic.Bool
	uses   atomic.Uint64
	broken bool
}

func newPackedPeer(bytes uint64) *packedPeer {
	p := &packedPeer{peer: newPeer(100)}
	p.held = api.Amount{Pins: 100, Blocks: bytes / leafBytes, Bytes: bytes}
	return p
}

func (*packedPeer) EndRound(context.Context) {}

func (*packedPeer) Overflows() uint64 { return 0 }

func (p *packedPeer) Uses() uint64 {
	if p.used.Load() {
		p.uses.Add(1)
	}
	return p.uses.Load()
}

func (p *packedPeer) Verify(ctx context.Context, pass packscrub.Pass) error {
	const step = 8 << 20
	if p.broken {
		return errGone
	}
	if pass.Round != p.round {
		p.round, p.read = pass.Round, [6]uint64{}
	}
	pass.Begin(6*p.read[0], p.held.Bytes)
	var readers errgroup.Group
	for disk := range p.read {
		pace := pass.NewPace()
		readers.Go(func() (err error) {
			for err == nil && p.read[disk] < p.held.Bytes/6 {
				time.Sleep(step * time.Second / diskRate)
				p.read[disk] += step
				_, err = pace(ctx, step)
			}
			return err
		})
	}
	return readers.Wait()
}

func (p *packedPeer) Check(ctx context.Context, _ api.Pin, from uint64, pace paceFunc) (cid.Cid, error) {
	const batch = 64
	check := packscrub.CheckOf(ctx)
	for ; from < p.held.Blocks/p.held.Pins; from += batch {
		if check.Round == p.round {
			for range batch {
				check.AddLookup(leafBytes)
			}
		}
		time.Sleep(batch * lookupTime)
		if err := pace(ctx, batch, batch*leafBytes); err != nil {
			return cid.Undef, err
		}
	}
	return cid.Undef, nil
}

// start runs a Scrubber. A rate of 0 stands for the default.
func (p *packedPeer) start(t *testing.T, every time.Duration, rate int) (_ *Scrubber, stop func()) {
	p.damage = make(chan struct{}, 1)
	s := New(Config{Every: every, Bytes: max(rate, 32<<20), Packs: p, DefaultRate: rate == 0}, p, p, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- s.Run(ctx) }()
	return s, func() {
		cancel()
		if err := errors.Join(<-done, s.Save()); err != nil {
			t.Error(err)
		}
	}
}

// A peer of 100 TB that restarts daily keeps its 30 days. Its size and the days are divided by 1000,
// which leaves all rates as they are.
func TestScaleSchedule(t *testing.T) {
	const shortDay = day / 1000
	synctest.Test(t, func(t *testing.T) {
		p, part := newPackedPeer(100e12/1000), 0.0
		for days := 1; part < 1; days++ {
			s, stop := p.start(t, 30*shortDay, 0)
			time.Sleep(shortDay)
			stop()
			before := part
			if part = s.Total().Part; part <= before || days > 20 || part == 1 && days < 14 {
				t.Fatalf("progress on day %d: from %.2f to %.2f", days, before, part)
			}
			if part == 1 {
				t.Logf("ended on day %d", days)
			}
		}
	})
}

func TestPackRates(t *testing.T) {
	for name, c := range map[string]struct {
		every time.Duration // 0 for a requested scrub
		limit int
		used  bool
		want  float64 // bytes per second
	}{
		"requested":            {want: 6 * diskRate},
		"requested, in use":    {used: true, want: 6 * diskRate / 2},
		"requested, limited":   {limit: 32 << 20, want: 32 << 20},
		"scheduled":            {every: 30 * day, want: 4 * 100e12 / (30 * 86400)},
		"scheduled, limited":   {every: 30 * day, limit: 50e6, want: 50e6},
		"scheduled, too often": {every: day, want: 6 * diskRate / 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := newPackedPeer(100e12)
			p.used.Store(c.used)
			s, stop := p.start(t, c.every, c.limit)
			defer stop()
			control(t, s, api.ScrubRequest{Start: c.every == 0})
			time.Sleep(time.Minute)
			state := control(t, s, api.ScrubRequest{Pause: true})
			if got := float64(state.Read.Bytes) / 60; got < 0.95*c.want || got > 1.05*c.want {
				t.Errorf("%s: %.0f bytes per second, want %.0f", name, got, c.want)
			}
			time.Sleep(time.Second)
			before := s.Total().Bytes
			if time.Sleep(time.Hour); s.Total().Bytes != before {
				t.Errorf("%s: it read during a pause", name)
			}
		})
	}
}

func TestPinsAreReadIfPacksFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPackedPeer(1e9)
		p.broken = true
		s, stop := p.start(t, day, 0)
		defer stop()
		if time.Sleep(time.Hour); s.Total().Ended.IsZero() || s.Total().Bytes < p.held.Bytes {
			t.Errorf("%+v", s.Total())
		}
	})
}

// Neither a restart of the peer nor one of the round hides that it is late.
func TestLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPackedPeer(1e9)
		start, pause := api.ScrubRequest{Start: true}, api.ScrubRequest{Pause: true, For: api.MaxScrubPause}
		for i, step := range []struct {
			requests    []api.ScrubRequest
			every, wait time.Duration
			late        bool
		}{
			{[]api.ScrubRequest{pause}, day, 23 * time.Hour, false},
			{[]api.ScrubRequest{start, start, pause}, day, 2 * time.Hour, true},
			{nil, -1, time.Hour, false},
			{[]api.ScrubRequest{start}, day, 5 * day, false},
			{[]api.ScrubRequest{pause}, day, day, false},
			{nil, day, day, true},
		} {
			s, stop := p.start(t, step.every, 0)
			synctest.Wait()
			for _, req := range step.requests {
				control(t, s, req)
			}
			time.Sleep(step.wait)
			if deadline, late := s.Late(); late != step.late {
				t.Errorf("step %d: the deadline is %s at %s", i, deadline, time.Now())
			}
			stop()
		}
	})
}
