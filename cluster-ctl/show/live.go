package show

import (
	"fmt"
	"io"
	"strings"
)

// maxLiveLines limits a live message, so that it does not scroll out of reach of the cursor.
const maxLiveLines = 8

// Live is a message on the terminal that is replaced as an operation goes on.
type Live struct {
	screen *Screen
	lines  int // currently on the terminal
}

// Live returns a live message on Err. It draws nothing unless progress is shown.
func (s *Screen) Live() *Live { return &Live{screen: s} }

// Set replaces the message by a headline and its details, each shortened to one line of the terminal.
func (l *Live) Set(headline string, details []string) {
	width := l.screen.ErrWidth()
	if !l.screen.Draws() || width == 0 {
		return
	}
	lines := []string{headline}
	for i, detail := range details {
		if len(lines) == maxLiveLines-1 && len(details) > i+1 {
			lines = append(lines, fmt.Sprintf("  … and %d more", len(details)-i))
			break
		}
		lines = append(lines, "  "+detail)
	}
	for i, line := range lines {
		lines[i] = Truncate(line, width-1)
	}
	l.replace(strings.Join(lines, "\n") + "\n")
}

// Clear removes the message.
func (l *Live) Clear() { l.replace("") }

func (l *Live) replace(text string) {
	erase := ""
	if l.lines > 0 {
		erase = fmt.Sprintf("\r\x1b[%dA\x1b[J", l.lines) // up to the first line, and clear from there
	}
	l.lines = strings.Count(text, "\n")
	if erase+text != "" {
		_, _ = io.WriteString(l.screen.Err, erase+text) // progress output is best effort
	}
}
