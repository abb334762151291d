package holdfast_test

import (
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
