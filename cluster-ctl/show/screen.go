package show

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
)

// Screen holds a command's output streams and how to format what is written to them.
type Screen struct {
	Out, Err io.Writer
	Terminal bool // Err is a terminal, so progress can be drawn
	JSON     bool // print results as JSON
	// Lines returns the height of the terminal on Out. If it is nil or returns 0, Out is not a terminal.
	Lines func() int
	CSV   bool // print listings as CSV
	// Columns and ErrColumns return the width of the terminal on Out and on Err. If one is nil or returns
	// 0, text on that stream has the format that scripts parse.
	Columns, ErrColumns func() int
}

// Width returns the number of columns that results must fit in, or 0 if they are not text for a terminal.
func (s *Screen) Width() int {
	if s.Columns == nil || s.JSON || s.CSV {
		return 0
	}
	return s.Columns()
}

// ErrWidth returns the width of the terminal on Err, or 0 if messages are not to be wrapped.
func (s *Screen) ErrWidth() int {
	if s.ErrColumns == nil {
		return 0
	}
	return s.ErrColumns()
}

// Notef writes a message and a newline to Err, wrapped on a terminal. The caller escapes untrusted text.
func (s *Screen) Notef(format string, args ...any) {
	fmt.Fprintln(s.Err, Wrap(fmt.Sprintf(format, args...), s.ErrWidth()))
}

// Redraw replaces the terminal's contents with the output of draw, truncated to fit and written in
// one call to avoid flicker. Without a terminal, or with JSON or CSV, it appends the output.
func (s *Screen) Redraw(draw func(*Screen) error) error {
	height := 0
	if s.Lines != nil && !s.JSON && !s.CSV {
		height = s.Lines()
	}
	if height < 2 {
		return draw(s)
	}
	var page bytes.Buffer
	to := *s
	to.Out = &page
	if err := draw(&to); err != nil {
		return err
	}
	lines := strings.SplitAfter(page.String(), "\n")
	if len(lines) > height {
		lines = append(lines[:height-2], fmt.Sprintf("… and %d more lines\n", len(lines)-height+1))
	}
	for i, line := range lines {
		// Clear the rest of each line. At the right margin that would erase the last character.
		if content, complete := strings.CutSuffix(line, "\n"); complete && (s.Width() == 0 || cells(content) < s.Width()) {
			lines[i] = content + "\x1b[K\n"
		}
	}
	// Move the cursor home, disable line wrap, and clear the rest of the screen.
	text := "\x1b[H\x1b[?7l" + strings.Join(lines, "") + "\x1b[J\x1b[?7h"
	_, err := io.WriteString(s.Out, text)
	return err
}

// One writes one result, as JSON or with the text function, whose output is wrapped on a terminal.
func One[T any](s *Screen, value T, text func(io.Writer, T)) error {
	if !s.JSON {
		out := checkedWriter{to: s.Out}
		writeWrapped(&out, s.Width(), func(w io.Writer) { text(w, value) })
		return out.err
	}
	return JSON(s.Out, value)
}

// checkedWriter keeps the first error, which text functions ignore, so that an endless listing stops.
type checkedWriter struct {
	to  io.Writer
	err error
}

func (w *checkedWriter) Write(p []byte) (n int, _ error) {
	if w.err == nil {
		n, w.err = w.to.Write(p)
	}
	return n, w.err
}

// All streams the results of a listing. It stops at the first error.
func All[T any](s *Screen, items iter.Seq2[T, error], text func(io.Writer, T)) error {
	for item, err := range items {
		if err != nil {
			return err
		}
		if err := One(s, item, text); err != nil {
			return err
		}
	}
	return nil
}

// Count writes n, or returns err if it is not nil.
func (s *Screen) Count(n uint64, err error) error {
	if err != nil {
		return err
	}
	return List(s, Values(countJSON{n}), Listing[countJSON]{
		Text:   func(w io.Writer, c countJSON) { fmt.Fprintln(w, c.Count) },
		Fields: []Field[countJSON]{{"count", func(c countJSON) string { return Number(c.Count) }}},
	})
}

type countJSON struct {
	Count uint64 `json:"count"`
}

// Progress is a progress bar. The zero value draws nothing. It is safe for concurrent use.
type Progress struct {
	mu  sync.Mutex
	bar *progressbar.ProgressBar // nil: draws nothing
}

// Draws reports whether progress bars are shown.
func (s *Screen) Draws() bool { return s.Terminal && !s.JSON }

// Bytes returns a progress bar with the label done, for a total of "of" bytes (-1: unknown).
func (s *Screen) Bytes(done string, of int64) *Progress {
	return s.progress(done, of, progressbar.OptionShowBytes(true), progressbar.OptionShowTotalBytes(true), progressbar.OptionUseIECUnits(true))
}

// Things returns a progress bar with the label done, for a total of "of" items (-1: unknown).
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
		progressbar.OptionSetSpinnerChangeInterval(0), // its timer would go on drawing after Close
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

// Describe replaces the label, which is drawn with the next update.
func (p *Progress) Describe(label string) {
	if p.bar == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.bar.Describe(label)
}

// Aside erases the progress bar and calls print, so that its output does not mix with the bar.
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
