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
		return WithUniqueKeys(slog.New(slog.NewJSONHandler(out, options)))
	}
	return WithUniqueKeys(slog.New(slog.NewTextHandler(out, options)))
}

const (
	levelStep      = slog.LevelError - slog.LevelWarn
	repeatInterval = 30 * time.Second // minimum time between two log lines with the same warning
	streakGap      = 15 * time.Second // a pause this long ends a run of repeats; exceeds Raft's longest retry backoff
	maxMessages    = 1000             // distinct messages remembered
)

// ForRaft returns a logger that lowers Raft's messages by one level and rate-limits repeated
// warnings; Raft logs an unreachable peer as an error ten times a second. Connection errors are
// normal while a peer starts or stops, so they become warnings only if they persist.
func ForRaft(logger *slog.Logger) *slog.Logger {
	return slog.New(raftHandler{logger.Handler(), &repeatLimiter{streaks: map[string]streak{}}}).With("part", "raft")
}

func isTransient(message string) bool {
	switch message {
	case "failed to heartbeat to", "failed to appendEntries to", "failed to pipeline appendEntries",
		"failed to start pipeline replication to", "failed to make requestVote RPC",
		"failed to decode incoming command", "failed to flush response", "peer has newer term, stopping replication":
		return true
	}
	return false
}

// streak is a series of repeats of one log message, each less than streakGap after the last.
type streak struct{ first, last, logged time.Time }

type repeatLimiter struct {
	mu      sync.Mutex
	streaks map[string]streak
}

// allow reports whether to log a message now, and whether it has recurred for repeatInterval.
func (l *repeatLimiter) allow(message string, now time.Time) (allowed, persistent bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.streaks[message]
	if now.Sub(s.last) >= streakGap {
		s.first = now
	}
	if allowed = now.Sub(s.logged) >= repeatInterval; allowed {
		s.logged = now
	}
	if len(l.streaks) >= maxMessages {
		clear(l.streaks)
	}
	s.last = now
	l.streaks[message] = s
	return allowed, now.Sub(s.first) >= repeatInterval
}

type raftHandler struct {
	slog.Handler
	repeats *repeatLimiter
}

func (h raftHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.Handler.Enabled(ctx, level-levelStep)
}

func (h raftHandler) Handle(ctx context.Context, record slog.Record) error {
	if record.Level >= slog.LevelWarn {
		allowed, persistent := h.repeats.allow(record.Message, record.Time)
		if !allowed {
			return nil
		}
		if !persistent && isTransient(record.Message) {
			record.Level = slog.LevelWarn
		}
	}
	if record.Level -= levelStep; !h.Handler.Enabled(ctx, record.Level) {
		return nil
	}
	return h.Handler.Handle(ctx, record)
}

func (h raftHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return raftHandler{h.Handler.WithAttrs(attrs), h.repeats}
}
func (h raftHandler) WithGroup(name string) slog.Handler {
	return raftHandler{h.Handler.WithGroup(name), h.repeats}
}
