package logging

import (
	"context"
	"io"
	"log/slog"
	"sync"
	"time"
)

// ParseLevel parses the log.level setting. An unknown level means info.
func ParseLevel(text string) slog.Level {
	var level slog.Level
	if err := level.UnmarshalText([]byte(text)); err != nil {
		return slog.LevelInfo
	}
	return level
}

// New returns a logger that writes to out as JSON if format is "json", and as text otherwise.
func New(level slog.Leveler, format string, out io.Writer) *slog.Logger {
	options := &slog.HandlerOptions{Level: level}
	if format == "json" {
		return slog.New(slog.NewJSONHandler(out, options))
	}
	return slog.New(slog.NewTextHandler(out, options))
}

// ForRaft returns a logger that lowers Raft's messages by one level and rate-limits repeated
// warnings. Raft logs an unreachable peer as an error ten times a second; the monitor already
// reports that once.
func ForRaft(logger *slog.Logger) *slog.Logger {
	return slog.New(raftHandler{logger.Handler(), &repeatLimiter{at: map[string]time.Time{}}}).With("part", "raft")
}

const (
	levelStep      = 4 // distance between two slog levels
	repeatInterval = 30 * time.Second
	maxMessages    = 1000 // distinct messages remembered
)

type raftHandler struct {
	slog.Handler
	repeats *repeatLimiter
}

// repeatLimiter records when each message was last logged.
type repeatLimiter struct {
	mu sync.Mutex
	at map[string]time.Time
}

func (l *repeatLimiter) allow(message string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, ok := l.at[message]; ok && now.Sub(last) < repeatInterval {
		return false
	}
	if len(l.at) >= maxMessages {
		clear(l.at)
	}
	l.at[message] = now
	return true
}

func (q raftHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return q.Handler.Enabled(ctx, level-levelStep)
}

func (q raftHandler) Handle(ctx context.Context, record slog.Record) error {
	if record.Level >= slog.LevelWarn && !q.repeats.allow(record.Message, record.Time) {
		return nil
	}
	record.Level -= levelStep
	return q.Handler.Handle(ctx, record)
}

func (q raftHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return raftHandler{q.Handler.WithAttrs(attrs), q.repeats}
}

func (q raftHandler) WithGroup(name string) slog.Handler {
	return raftHandler{q.Handler.WithGroup(name), q.repeats}
}
