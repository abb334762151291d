package daemon

import (
	"path/filepath"
	"testing"

	"github.com/holdfast-ipfs/holdfast/config"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/reload"
)

// A limit that equals the default is still a limit.
func TestExplicitScrubRate(t *testing.T) {
	for _, flags := range []map[string]string{nil, {"scrub.bytes_per_second": "32MiB"}, {"scrub.bytes_per_second": "50MB"}} {
		loaded, err := config.Load(filepath.Join(t.TempDir(), "service.json"), func(string) (string, bool) { return "", false }, flags)
		if err != nil {
			t.Fatal(err)
		}
		settings := reload.New(loaded.Config, nil, nil, nil, nil)
		if settings.RecordSources(loaded); hasDefaultScrubRate(settings.InUse()) != (flags == nil) {
			t.Errorf("wrong result for %v", flags)
		}
	}
}
