package logging

import (
	"context"
	"log/slog"
	"slices"
)

// repeatPrefix is put before a key that a record already has.
const repeatPrefix = "other_"

// WithUniqueKeys returns a logger whose records have no key twice, because parsers of JSON keep only one of the values.
// The first use keeps the key: peer is the peer that logs, and other_peer is the one that the message is about.
func WithUniqueKeys(logger *slog.Logger) *slog.Logger {
	return slog.New(uniqueKeys{logger.Handler(), []string{slog.TimeKey, slog.LevelKey, slog.MessageKey}})
}

type uniqueKeys struct {
	slog.Handler
	used []string // in the current group; its capacity is clipped, so appending copies it
}

func (h uniqueKeys) Handle(ctx context.Context, record slog.Record) error {
	attrs, _ := renameRepeats(slices.Collect(record.Attrs), h.used)
	renamed := slog.NewRecord(record.Time, record.Level, record.Message, record.PC)
	renamed.AddAttrs(attrs...)
	return h.Handler.Handle(ctx, renamed)
}

func (h uniqueKeys) WithAttrs(attrs []slog.Attr) slog.Handler {
	attrs, used := renameRepeats(attrs, h.used)
	return uniqueKeys{h.Handler.WithAttrs(attrs), slices.Clip(used)}
}

func (h uniqueKeys) WithGroup(name string) slog.Handler {
	return uniqueKeys{Handler: h.Handler.WithGroup(freeKey(name, h.used))}
}

// renameRepeats returns attrs with keys that are not in used, and used with those keys added.
func renameRepeats(attrs []slog.Attr, used []string) ([]slog.Attr, []string) {
	renamed := make([]slog.Attr, 0, len(attrs))
	for _, attr := range attrs {
		if attr.Value = attr.Value.Resolve(); attr.Value.Kind() == slog.KindGroup {
			var members []slog.Attr
			if attr.Key == "" { // handlers inline such a group
				members, used = renameRepeats(attr.Value.Group(), used)
				renamed = append(renamed, members...)
				continue
			}
			members, _ = renameRepeats(attr.Value.Group(), nil)
			attr.Value = slog.GroupValue(members...)
		}
		attr.Key = freeKey(attr.Key, used)
		renamed, used = append(renamed, attr), append(used, attr.Key)
	}
	return renamed, used
}

func freeKey(key string, used []string) string {
	for slices.Contains(used, key) {
		key = repeatPrefix + key
	}
	return key
}
