package daemon

import (
	"context"
	"io"
	"log/slog"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/adopt"
	"github.com/holdfast-ipfs/holdfast/internal/diskmonitor"
	"github.com/holdfast-ipfs/holdfast/internal/logging"
)

// Adopt is adopt.Inspect.
func Adopt(ctx context.Context, path string, lookup func(string) (string, bool)) (adopt.Result, error) {
	return adopt.Inspect(ctx, path, lookup)
}

// Cramped is diskmonitor.Preflight.
func Cramped(c config.Config, dir string) []string { return diskmonitor.Preflight(c, dir) }

// ParseLevel is logging.ParseLevel.
func ParseLevel(text string) slog.Level { return logging.ParseLevel(text) }

// NewLogger is logging.New with a fixed level.
func NewLogger(level, format string, out io.Writer) *slog.Logger {
	return logging.New(ParseLevel(level), format, out)
}

// NewLeveledLogger is logging.New.
func NewLeveledLogger(level slog.Leveler, format string, out io.Writer) *slog.Logger {
	return logging.New(level, format, out)
}
