package show

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// maxLiveLines limits a live message, so that it does not scroll out of reach of the cursor.
const maxLiveLines = 8

// Without a terminal, a live message is written after firstLog, and then every logInterval.
const (
	firstLog    = 10 * time.Second
	logInterval = time.Minute
)

// Live is a message on the terminal that is replaced as an operation goes on.
type Live struct {
	screen *Screen
	lines  int       // currently on the terminal
	due    time.Time // of the next message without a terminal
}

// Live returns a live message on Err. Without a terminal, only a long operation writes it, and with JSON none.
func (s *Screen) Live() *Live { return &Live{screen: s} }

// Set replaces the message by a headline and its details, each shortened to one line of the terminal.
func (l *Live) Set(headline string, details []string) {
	width := l.screen.ErrWidth()
	draws := l.screen.Draws() && width > 0
	if !draws && !l.isDue() {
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
	if !draws {
		fmt.Fprintln(l.screen.Err, strings.Join(lines, "\n"))
		return
	}
	for i, line := range lines {
		lines[i] = Truncate(line, width-1)
	}
	l.replace(strings.Join(lines, "\n") + "\n")
}

// isDue reports whether a message is to be written without a terminal now.
func (l *Live) isDue() bool {
	if l.due.IsZero() {
		l.due = time.Now().Add(firstLog)
	}
	if l.screen.JSON || time.Now().Before(l.due) {
		return false
	}
	l.due = time.Now().Add(logInterval)
	return true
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
