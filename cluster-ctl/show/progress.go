package show

import (
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
)

// Progress is a progress bar. The zero value draws nothing. It is safe for concurrent use.
type Progress struct {
	mu  sync.Mutex
	bar *progressbar.ProgressBar // nil: draws nothing
}

// Draws reports whether progress bars are shown.
func (s *Screen) Draws() bool { return s.Terminal && !s.JSON }

// Bytes returns a progress bar labelled done that counts up to the given number of bytes (-1: unknown).
func (s *Screen) Bytes(done string, of int64) *Progress {
	return s.progress(done, of, progressbar.OptionShowBytes(true), progressbar.OptionShowTotalBytes(true), progressbar.OptionUseIECUnits(true))
}

// Things returns a progress bar labelled done that counts up to the given number of items (-1: unknown).
func (s *Screen) Things(done string, of int64) *Progress {
	return s.progress(done, of, progressbar.OptionShowCount())
}

func (s *Screen) progress(done string, of int64, options ...progressbar.Option) *Progress {
	if !s.Draws() {
		return &Progress{}
	}
	return &Progress{bar: progressbar.NewOptions64(of, append(options,
		progressbar.OptionSetWriter(s.Err),
		progressbar.OptionSetDescription(done),
		progressbar.OptionFullWidth(),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionClearOnFinish(),
	)...)}
}

// Set updates the amount done. Drawing errors are ignored.
func (p *Progress) Set(bytes int64) {
	if p.bar == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.bar.Set64(bytes)
}

// Aside clears the bar and calls print.
func (p *Progress) Aside(print func() error) error {
	if p.bar == nil {
		return print()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.bar.Clear()
	return print()
}

// Close removes the bar.
func (p *Progress) Close() {
	if p.bar == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	_ = p.bar.Clear()
	_ = p.bar.Exit()
}
