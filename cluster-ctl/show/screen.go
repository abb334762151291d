package show

import (
	"bytes"
	"fmt"
	"io"
	"iter"
	"strings"
)

// Screen is the output of a command.
type Screen struct {
	Out, Err io.Writer
	Terminal bool // Err is a terminal, so progress can be drawn
	JSON     bool // print results as JSON
	// Lines returns the height of the terminal on Out. If it is nil or returns 0, Out is not a terminal.
	Lines func() int
}

// Redraw replaces the terminal's contents with the output of draw, truncated to fit and written in
// one call to avoid flicker. Without a terminal, or with JSON, it appends the output.
func (s *Screen) Redraw(draw func(*Screen) error) error {
	height := 0
	if s.Lines != nil && !s.JSON {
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
	// Move the cursor home and disable line wrap; clear the rest of each line and of the screen.
	text := "\x1b[H\x1b[?7l" + strings.ReplaceAll(strings.Join(lines, ""), "\n", "\x1b[K\n") + "\x1b[J\x1b[?7h"
	_, err := io.WriteString(s.Out, text)
	return err
}

// One writes one result, as JSON or with the text function.
func One[T any](s *Screen, value T, text func(io.Writer, T)) error {
	if !s.JSON {
		text(s.Out, value)
		return nil
	}
	return JSON(s.Out, value)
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
	return One(s, countJSON{n}, func(w io.Writer, c countJSON) { fmt.Fprintln(w, c.Count) })
}

type countJSON struct {
	Count uint64 `json:"count"`
}
