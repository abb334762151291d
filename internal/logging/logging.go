package logging

import (
	"io"
	"log/slog"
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
