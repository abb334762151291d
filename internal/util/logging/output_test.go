package logging

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestBlockedOutputStopsNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		logger, flush := NewNonBlocking(slog.LevelInfo, "text", w)
		began := time.Now()
		for _, message := range []string{"first", "second", strings.Repeat("x", maxBacklog), "lost"} {
			logger.Info(message)
		}
		if took := time.Since(began); took > writePatience {
			t.Errorf("logging took %s", took)
		}
		go func() { flush(); _ = w.Close() }()
		all, _ := io.ReadAll(r)
		lines := strings.Split(strings.TrimSpace(string(all)), "\n")
		if len(lines) != 4 || !strings.HasSuffix(lines[1], "second") || !strings.HasSuffix(lines[3], "lines=1") {
			t.Errorf("got %.150q", lines)
		}
	})
}
