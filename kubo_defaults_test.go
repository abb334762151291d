package holdfast_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-ipfs/holdfast"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

// A peer that joins gets Kubo's defaults only from a cluster that has them, whatever its directory had before.
func TestJoinerInheritsKuboDefaults(t *testing.T) {
	for _, want := range []bool{true, false} {
		settings, dir := quiet("first"), t.TempDir()
		if !want {
			settings["ipfs.kubo_defaults"] = "false"
		}
		first, _ := start(t, holdfast.Options{Dir: t.TempDir(), Settings: settings})
		token, err := first.CreateToken(t.Context(), time.Minute)
		if err == nil {
			err = datadir.SaveKuboDefaults(dir, !want)
		}
		if err != nil {
			t.Fatal(err)
		}
		start(t, holdfast.Options{Dir: dir, Join: token, Settings: quiet("second")})
		got, err := datadir.LoadSettings(dir, func(string) (string, bool) { return "", false }, nil)
		if err != nil || got.IPFSNetwork.KuboDefaults != want {
			t.Errorf("ipfs.kubo_defaults is %v (%v), want %v", got.IPFSNetwork.KuboDefaults, err, want)
		}
	}
}

func TestStartSaysPublic(t *testing.T) {
	settings := quiet("first")
	settings["ipfs.public"], settings["ipfs.bootstrap"] = "true", ""
	var log bytes.Buffer
	_, stop := start(t, holdfast.Options{Dir: t.TempDir(), Settings: settings, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	if err := stop(); err != nil || !strings.Contains(log.String(), "this peer is public") {
		t.Errorf("%v; the log is\n%s", err, &log)
	}
}
