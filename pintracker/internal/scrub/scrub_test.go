package scrub

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/holdfast-ipfs/holdfast/api"
)

// nthCid returns the n-th of a fixed list of CIDs.
func nthCid(n int) cid.Cid {
	sum, err := multihash.Sum(binary.BigEndian.AppendUint64(nil, uint64(n)), multihash.SHA2_256, -1)
	if err != nil {
		panic(err)
	}
	return cid.NewCidV1(cid.Raw, sum)
}

// peer implements Records and Node in memory, with pins of equal size.
type peer struct {
	mu         sync.Mutex
	pins       []string // sorted
	blocks     int      // per pin; default 1
	blockBytes uint64
	busy       time.Duration // read time per block
	held       api.Amount
	checked    map[string]int       // checks per pin
	checkedAt  map[string]time.Time // time of the last check
	reads      map[string]int       // reads by pin and position
	missing    map[string]bool
	needs      map[string]cid.Cid // the last link of each pin
	searched   int                // number of pins searched
	lost       map[string]string  // reason per pin
	damaged    []cid.Cid
	damage     chan struct{}
	progress   string
	gone       atomic.Bool // the external node does not respond
	breaksOff  string      // the pin whose responses always end early, or allOf
	long       string      // the pin that has longBlocks blocks
}

const (
	longBlocks = 100_000
	allOf      = "all of them"
)

var errGone = api.Errorf(api.CodeUnavailable, "the node %w", api.ErrNodeAway)

func newPeer(pins int) *peer {
	p := &peer{checked: map[string]int{}, checkedAt: map[string]time.Time{}, reads: map[string]int{}, missing: map[string]bool{}, lost: map[string]string{}, damage: make(chan struct{}, 1)}
	for n := range pins {
		p.pins = append(p.pins, nthCid(n).KeyString())
	}
	slices.Sort(p.pins)
	return p
}

func (p *peer) Pinned(after string) ([]Pinned, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var page []Pinned
	for _, key := range p.pins {
		if key > after && p.lost[key] == "" && len(page) < 100 {
			page = append(page, Pinned{Key: key, Since: 1})
		}
	}
	return page, nil
}

func (p *peer) Lookup(key string) (api.Pin, int64, bool, error) {
	c, err := cid.Cast([]byte(key))
	return api.Pin{Cid: api.NewCid(c)}, 1, err == nil, err
}

func (p *peer) MarkLost(key string, _ int64, why error) (bool, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lost[key] = why.Error()
	return true, nil
}

func (p *peer) Sync() error { return nil }

func (p *peer) Progress() (string, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.progress, nil
}

func (p *peer) Size() api.Amount {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.held
}

func (p *peer) SetProgress(text string, _ bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.progress = text
	return nil
}

func (p *peer) Tick() int64 { return time.Now().UnixNano() }

func (p *peer) RepoID(context.Context) (string, error) {
	if p.gone.Load() {
		return "", errGone
	}
	return "a repository", nil
}

func (p *peer) Kept(_ context.Context, cids []cid.Cid) ([]bool, error) {
	if p.gone.Load() {
		return nil, errGone
	}
	return slices.Repeat([]bool{true}, len(cids)), nil
}

func (p *peer) Check(ctx context.Context, pin api.Pin, from uint64, pace func(context.Context, int, uint64) error) (cid.Cid, error) {
	blocks := max(p.blocks, 1)
	if pin.Cid.KeyString() == p.long {
		blocks = longBlocks
	}
	for i := int(min(from, uint64(blocks))); i < blocks; i++ {
		if time.Sleep(p.busy); p.gone.Load() || pin.Cid.KeyString() == p.breaksOff || p.breaksOff == allOf {
			return cid.Undef, errGone
		}
		p.mu.Lock()
		p.reads[fmt.Sprint(pin.Cid, i)]++
		p.mu.Unlock()
		if pace == nil {
			continue
		}
		if err := pace(ctx, 1, p.blockBytes); err != nil {
			return cid.Undef, err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.checked[pin.Cid.KeyString()]++
	p.checkedAt[pin.Cid.KeyString()] = time.Now()
	if p.missing[pin.Cid.KeyString()] {
		return pin.Cid.Cid, nil
	}
	return cid.Undef, nil
}

func (p *peer) Below(_ context.Context, roots iter.Seq2[api.Pin, error], visit func(root, below cid.Cid) bool) error {
	for pin, err := range roots {
		if err != nil {
			return err
		}
		p.mu.Lock()
		p.searched++
		needs := p.needs[pin.Cid.KeyString()]
		p.mu.Unlock()
		for range p.blocks {
			if !visit(pin.Cid.Cid, pin.Cid.Cid) {
				return nil
			}
		}
		if needs.Defined() && !visit(pin.Cid.Cid, needs) {
			return nil
		}
	}
	return nil
}

func (p *peer) Damaged() []cid.Cid {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.damaged)
}

func (p *peer) DamageFound() <-chan struct{} { return p.damage }

// checksIn returns how many pins are checked within d, including checks that have just started.
func (p *peer) checksIn(d time.Duration) int {
	from := time.Now()
	time.Sleep(d)
	synctest.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.checkedAt, func(_ string, at time.Time) bool { return at.Before(from) })
	return len(p.checkedAt)
}

// running runs a test with a Scrubber in simulated time.
func running(t *testing.T, cfg Config, p *peer, f func(t *testing.T, s *Scrubber)) {
	synctest.Test(t, func(t *testing.T) {
		p.damage = make(chan struct{}, 1) // must be created in this bubble
		s := New(cfg, p, p, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- s.Run(ctx) }()
		f(t, s)
		cancel()
		if err := errors.Join(<-done, s.Save()); err != nil {
			t.Error(err)
		}
	})
}

// The rate limit also applies to bytes, not only to blocks.
func TestPacedByBytes(t *testing.T) {
	const size, leisurely = 1 << 20, 16 << 20
	cfg := Config{Every: 100 * time.Hour, Bytes: backgroundByteRate}
	for _, speed := range []struct {
		what  string
		begin func(*peer, *Scrubber)
		bytes int
	}{
		{"slow", func(*peer, *Scrubber) { time.Sleep(99 * time.Hour) }, leisurely},
		{"asked for", func(_ *peer, s *Scrubber) { s.RequestFull() }, backgroundByteRate},
		{"damage", func(p *peer, _ *Scrubber) {
			p.mu.Lock()
			p.damaged = []cid.Cid{nthCid(9999)}
			p.mu.Unlock()
			wake(p.damage)
			time.Sleep(2 * repairGrace) // and the grace period of the preceding search
		}, corruptByteRate},
	} {
		t.Run(speed.what, func(t *testing.T) {
			p := newPeer(600)
			p.blockBytes = size
			p.held = api.Amount{Blocks: 1 << 30, Bytes: leisurely / 2 * uint64(cfg.Every/time.Second)}
			running(t, cfg, p, func(t *testing.T, s *Scrubber) {
				time.Sleep(time.Hour) // the first full scrub has finished
				speed.begin(p, s)
				want := 4 * speed.bytes / size
				if got := p.checksIn(4 * time.Second); got < want*8/10 || got > want*12/10 {
					t.Errorf("%d blocks of 1 MiB in 4 s, want %d", got, want)
				}
			})
		})
	}
}

// A corrupt block that no pin contains causes one quick scrub a day, not an endless series.
func TestCorruptUnpinnedBlock(t *testing.T) {
	const itself = 4 // CIDs under which the corrupt block may be pinned; checked each time
	p := newPeer(600)
	running(t, Config{Every: 1000 * time.Hour, Bytes: backgroundByteRate}, p, func(t *testing.T, _ *Scrubber) {
		time.Sleep(2 * time.Hour) // the first full scrub has finished
		p.mu.Lock()
		p.damaged = []cid.Cid{nthCid(9999)}
		p.mu.Unlock()
		wake(p.damage)
		for _, step := range []struct {
			after time.Duration
			looks int
		}{{time.Minute, itself + 600}, {12 * time.Hour, itself}, {13 * time.Hour, itself + 600}} {
			if looks := p.checksIn(step.after); looks != step.looks {
				t.Errorf("%d pins were looked at in %v, want %d", looks, step.after, step.looks)
			}
		}
	})
}

// Many repeated pins are checked slowly in the background, with bounded memory.
func TestManyRepeated(t *testing.T) {
	const n = maxBackground + 2000
	p := newPeer(n)
	running(t, Config{Every: 1000 * time.Hour, Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		time.Sleep(2 * time.Hour) // the first full scrub has finished
		for i, key := range p.pins {
			s.Repeated(key)
			s.Repeated(key)
			if i == backgroundBlockRate {
				synctest.Wait() // the background checker is now sleeping
			}
		}
		if waits := len(s.queue.pending()) - 1; waits != maxBackground { // one is being read
			t.Errorf("%d wait", waits)
		}
		if looks := p.checksIn(time.Second); looks == 0 || looks > 3*backgroundBlockRate {
			t.Errorf("%d pins were looked at in a second", looks)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		if looks := len(p.checkedAt); looks != n {
			t.Errorf("%d of %d were looked at in the end", looks, n)
		}
	})
}

// Verify goes before background checks and returns the result.
func TestVerify(t *testing.T) {
	p := newPeer(5000)
	p.missing[p.pins[4000]] = true
	running(t, Config{Every: 1000 * time.Hour, Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		for _, key := range p.pins[:3000] {
			s.Repeated(key)
		}
		time.Sleep(100 * time.Millisecond)
		if lost, err := s.Verify(p.pins[4000], time.Second); !lost || err != nil {
			t.Errorf("what has a hole: %v, %v", lost, err)
		}
		if lost, err := s.Verify(p.pins[4001], time.Second); lost || err != nil {
			t.Errorf("what is whole: %v, %v", lost, err)
		}
		if len(p.lost) != 1 {
			t.Errorf("lost: %v", p.lost)
		}
	})
}

// A long check does not block Verify for another pin. It continues in the background and rereads
// almost nothing.
func TestVerifyDuringLongCheck(t *testing.T) {
	for name, begin := range map[string]func(*Scrubber, string){
		"mended": (*Scrubber).Repaired,
		"asked for": func(s *Scrubber, key string) {
			if lost, err := s.Verify(key, 2*time.Second); lost || err != nil {
				t.Errorf("what is whole: %v, %v", lost, err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPeer(100)
			p.busy, p.long = time.Millisecond, p.pins[0]
			for _, key := range p.pins[1:] {
				p.missing[key] = true
			}
			running(t, Config{Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
				begin(s, p.long)
				time.Sleep(100 * time.Millisecond)
				for _, key := range p.pins[1:] {
					if lost, err := s.Verify(key, 2*time.Second); !lost || err != nil {
						t.Errorf("what has a hole: %v, %v", lost, err)
						break
					}
				}
				time.Sleep(time.Hour)
				synctest.Wait()
				twice := 0
				for _, times := range p.reads {
					twice += times - 1
				}
				if p.checked[p.long] != 1 || twice > 1 {
					t.Errorf("the long one was read to its end %d times, and %d blocks twice", p.checked[p.long], twice)
				}
			})
		})
	}
}

// Concurrent calls of Verify for the same queued pin share one check.
func TestConcurrentVerify(t *testing.T) {
	p := newPeer(1)
	p.busy = time.Hour
	running(t, Config{Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		var asking sync.WaitGroup
		for range 1000 {
			asking.Go(func() { _, _ = s.Verify(p.pins[0], time.Second) })
		}
		asking.Wait()
		time.Sleep(10 * time.Hour)
		synctest.Wait()
		p.mu.Lock()
		defer p.mu.Unlock()
		if reads := p.checked[p.pins[0]]; reads < 1 || reads > 2 { // the second check starts after the calls
			t.Errorf("it was read %d times", reads)
		}
	})
}

// Everything is read once per period, and not much faster.
func TestSpread(t *testing.T) {
	const pins = 600
	p := newPeer(pins)
	p.blockBytes = 1 << 30
	p.held = api.Amount{Pins: pins, Blocks: pins, Bytes: pins << 30}
	running(t, Config{Every: 10 * time.Hour, Bytes: 1 << 30}, p, func(t *testing.T, s *Scrubber) {
		time.Sleep(3 * time.Hour)
		if state := control(t, s, api.ScrubRequest{}); state.State != api.ScrubRunning || state.Read.Bytes == 0 || state.Read.Bytes > p.held.Bytes*2/3 {
			t.Errorf("after 3 of 10 hours: %+v", state)
		} else if left := time.Duration(*state.SecondsLeft * float64(time.Second)); left < time.Hour || left > 7*time.Hour {
			t.Errorf("it says that it takes %s more", left)
		}
		time.Sleep(6*time.Hour + 59*time.Minute)
		synctest.Wait()
		state := control(t, s, api.ScrubRequest{})
		if state.State != api.ScrubWaiting || state.Last == nil || state.Last.Read != p.held {
			t.Errorf("after 10 hours: %+v", state)
		}
		if begins := time.Until(*state.Next); begins < 0 || begins > time.Minute {
			t.Errorf("the next begins in %s", begins)
		}
	})
}

// The scrub slows down on a busy disk.
func TestYields(t *testing.T) {
	p := newPeer(5000)
	p.busy = 100 * time.Millisecond
	running(t, Config{Every: 1000 * time.Hour, Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		for _, requested := range []bool{false, true} {
			rest := scheduledPause
			if requested {
				control(t, s, api.ScrubRequest{Start: true})
				rest = requestedPause
			}
			want := int(time.Minute / (p.busy * time.Duration(1+rest)))
			if got := p.checksIn(time.Minute); got < want*9/10 || got > want*11/10 {
				t.Errorf("started by somebody: %v; %d blocks in a minute, want %d", requested, got, want)
			}
		}
	})
}

// A scrub resumes in the middle of a large pin after a restart, and a pause survives restarts.
func TestResume(t *testing.T) {
	const blocks = 2000
	p := newPeer(3)
	p.blocks, p.held = blocks, api.Amount{Pins: 3, Blocks: 3 * blocks}
	cfg := Config{Every: 1000 * time.Hour, Bytes: 1 << 20} // 32 blocks per second
	read := func() int {
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.reads)
	}
	for range 3 {
		running(t, cfg, p, func(*testing.T, *Scrubber) { time.Sleep(45 * time.Second) })
	}
	before := read()
	if before < 100*32 || before > 140*32 {
		t.Fatalf("%d blocks in 135 s", before)
	}
	running(t, cfg, p, func(t *testing.T, s *Scrubber) {
		if state := control(t, s, api.ScrubRequest{Pause: true, For: time.Hour}); state.State != api.ScrubPaused || time.Until(*state.Next) != time.Hour {
			t.Errorf("paused: %+v", state)
		}
		synctest.Wait()
		before = read()
		time.Sleep(time.Minute)
	})
	running(t, cfg, p, func(t *testing.T, s *Scrubber) {
		time.Sleep(time.Minute)
		if now := read(); now != before {
			t.Errorf("%d blocks were read in a pause", now-before)
		}
		if state := control(t, s, api.ScrubRequest{Start: true}); state.State != api.ScrubRunning || state.Read.Blocks != uint64(before) {
			t.Errorf("it does not go on: %+v", state)
		}
		time.Sleep(10 * time.Minute)
		if state := control(t, s, api.ScrubRequest{}); state.Last == nil || state.Last.Read != p.held {
			t.Errorf("in the end: %+v", state)
		}
	})
	for block, times := range p.reads {
		if times != 1 {
			t.Fatalf("%s was read %d times", block, times)
		}
	}
	if len(p.reads) != 3*blocks {
		t.Errorf("%d blocks were read", len(p.reads))
	}
}

// Without a period, a scrub runs only on request, and starts at the first pin.
func TestStart(t *testing.T) {
	p := newPeer(100)
	p.missing[p.pins[7]] = true
	running(t, Config{Bytes: backgroundByteRate}, p, func(t *testing.T, s *Scrubber) {
		if looks := p.checksIn(100 * 24 * time.Hour); looks != 0 {
			t.Errorf("%d pins were looked at", looks)
		}
		if state := control(t, s, api.ScrubRequest{}); state.State != api.ScrubWaiting || state.Next != nil || state.Began != nil {
			t.Errorf("before: %+v", state)
		}
		control(t, s, api.ScrubRequest{Start: true})
		if looks := p.checksIn(time.Minute); looks != 100 {
			t.Errorf("%d pins were looked at", looks)
		}
		if state := control(t, s, api.ScrubRequest{}); state.Last == nil || state.Last.PinsLost != 1 || state.PinsLost != 1 {
			t.Errorf("afterwards: %+v", state)
		}
		if total := s.Total(); total.Lost != 1 || total.Blocks != 100 || total.Ended.IsZero() {
			t.Errorf("counted: %+v", total)
		}
		if _, err := s.Control(api.ScrubRequest{Start: true, Pause: true}); api.CodeOf(err) != api.CodeInvalid {
			t.Errorf("nonsense: %v", err)
		}
	})
}

func control(t *testing.T, s *Scrubber, req api.ScrubRequest) api.Scrub {
	t.Helper()
	state, err := s.Control(req)
	if err != nil {
		t.Fatal(err)
	}
	return state
}

func FuzzRound(f *testing.F) {
	f.Add("")
	f.Add("\x17\x00\x00\x00\x00\x00\x00\x00\x01x") // format of an earlier release
	text, err := round{Begun: 7, Running: true, After: []byte{1}, Last: &api.ScrubResult{PinsLost: 1}}.encode()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Fuzz(func(t *testing.T, text string) {
		at := decodeRound(text)
		once, err := at.encode()
		if err != nil {
			t.Skip(err) // a year that JSON cannot encode
		}
		if again, err := decodeRound(once).encode(); again != once || err != nil {
			t.Fatalf("%s became %s, %v", once, again, err)
		}
	})
}
