package scrub

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// During an outage the scrub waits, logs once, and then resumes.
func TestNodeOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const pins, blocks = 20, 300
		p := newPeer(pins)
		p.blocks, p.held = blocks, api.Amount{Pins: pins, Blocks: pins * blocks}
		var log strings.Builder
		s := New(Config{Every: 1000 * time.Hour, Bytes: 1 << 20}, p, p, slog.New(slog.NewTextHandler(&log, nil)))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- s.Run(ctx) }()
		time.Sleep(15 * time.Second)
		p.gone.Store(true)
		time.Sleep(time.Hour)
		p.gone.Store(false)
		time.Sleep(time.Hour)
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if lines := strings.Count(log.String(), "cannot verify pin"); lines != 1 {
			t.Errorf("it is said %d times:\n%.2000s", lines, &log)
		}
		if len(p.reads) != pins*blocks {
			t.Errorf("%d blocks of %d were read", len(p.reads), pins*blocks)
		}
		for block, times := range p.reads {
			if times != 1 {
				t.Fatalf("%s was read %d times", block, times)
			}
		}
	})
}

// A pin whose responses always end early does not keep the scrub from the others.
func TestResponsesEndEarly(t *testing.T) {
	p := newPeer(20)
	p.held, p.breaksOff = api.Amount{Pins: 20, Blocks: 20}, p.pins[3]
	running(t, Config{Every: 24 * time.Hour, Bytes: 1 << 20}, p, func(t *testing.T, _ *Scrubber) {
		if looked := p.checksIn(12 * time.Hour); looked != len(p.pins)-1 {
			t.Errorf("%d pins of %d were looked at", looked, len(p.pins))
		}
	})
}

// Pending checks resume after a restart. Nothing else records that a repaired pin may have more holes.
func TestPendingChecksSurviveRestart(t *testing.T) {
	p := newPeer(10)
	p.long = p.pins[0]
	running(t, Config{Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		for _, key := range p.pins {
			s.Repaired(key)
		}
		time.Sleep(30 * time.Second)
	})
	for range 3 {
		running(t, Config{Bytes: backgroundByteRate}, p, func(*testing.T, *Scrubber) { time.Sleep(time.Minute) })
	}
	if len(p.checked) != len(p.pins) {
		t.Errorf("%d pins of %d were looked at", len(p.checked), len(p.pins))
	}
	for block, times := range p.reads {
		if times != 1 {
			t.Fatalf("%s was read %d times", block, times)
		}
	}
}

// A crash loses almost no pending checks.
func TestPendingChecksSurviveCrash(t *testing.T) {
	p := newPeer(10)
	p.long, p.busy = p.pins[0], 10*time.Millisecond
	crashed := ""
	running(t, Config{Every: -1, Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		for _, key := range p.pins {
			s.Repaired(key)
		}
		time.Sleep(2 * saveInterval)
		if len(p.checked) > 0 {
			t.Fatal("the first look has ended")
		}
		crashed, _ = p.Progress()
	})
	p.progress = crashed
	running(t, Config{Every: -1, Bytes: backgroundByteRate}, p, func(*testing.T, *Scrubber) { time.Sleep(time.Hour) })
	if len(p.checked) != len(p.pins) {
		t.Errorf("%d pins of %d were looked at", len(p.checked), len(p.pins))
	}
}

// If no pin can be checked although the node is available, the scrub spends little time on each.
func TestNothingCanBeRead(t *testing.T) {
	p := newPeer(1000)
	p.held, p.breaksOff = api.Amount{Pins: 1000, Blocks: 1000}, allOf
	running(t, Config{Every: -1, Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		control(t, s, api.ScrubRequest{Start: true})
		time.Sleep(time.Hour)
		if s.Total().Ended.IsZero() {
			t.Error("it is not through after an hour")
		}
	})
}
