package logging

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
)

func TestNoRecordRepeatsAKey(t *testing.T) {
	for want, log := range map[string]func(*slog.Logger){
		`"peer":"a","other_peer":"b"`:                        func(l *slog.Logger) { l.Info("m", "peer", "b") },
		`"peer":"a","other_peer":"b","other_other_peer":"c"`: func(l *slog.Logger) { l.With("peer", "b").Info("m", "peer", "c") },
		`"peer":"a","other_peer":"b","other_other_peer":"d"`: func(l *slog.Logger) { l.Info("m", "peer", "b", "other_peer", "d") },
		`"peer":"a","n":1,"other_n":2`:                       func(l *slog.Logger) { l.Info("m", "n", 1, "n", 2) },
		`"peer":"a","other_time":1,"other_level":2`:          func(l *slog.Logger) { l.Info("m", "time", 1, "level", 2) },
		`"peer":"a","part":"raft","other_msg":"b"`:           func(l *slog.Logger) { ForRaft(l).Error("m", "msg", "b") },
		`"peer":"a","other_peer":{"peer":1,"other_peer":2}`:  func(l *slog.Logger) { l.WithGroup("peer").Info("m", "peer", 1, "peer", 2) },
		`"peer":"a","g":{"peer":1,"other_peer":2}`:           func(l *slog.Logger) { l.Info("m", slog.Group("g", "peer", 1, "peer", 2)) },
		`"peer":"a","other_peer":"b","cid":1`:                func(l *slog.Logger) { l.Info("m", slog.Group("", "peer", "b", "cid", 1)) },
		`"peer":"a","cid":2`:                                 func(l *slog.Logger) { _ = l.With("cid", 1); l.Info("m", "cid", 2) },
	} {
		var out bytes.Buffer
		log(New(slog.LevelInfo, "json", &out).With("peer", "a"))
		if !strings.HasSuffix(out.String(), `"msg":"m",`+want+"}\n") {
			t.Errorf("got %swant %s", &out, want)
		}
	}
}
