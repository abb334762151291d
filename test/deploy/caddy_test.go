package deploy

import (
	"os"
	"os/exec"
	"testing"

	"github.com/holdfast-ipfs/holdfast/test/internal/fixture"
)

// CI has Debian's Caddy, the oldest that the file supports. The process tests run the newest.
func TestInstalledCaddyReadsTheFile(t *testing.T) {
	fixture.Need(t, "caddy")
	adapt := exec.CommandContext(t.Context(), "caddy", "adapt", "--config", "../../deploy/caddy/Caddyfile")
	adapt.Env = append(os.Environ(), "XDG_DATA_HOME="+t.TempDir(), "XDG_CONFIG_HOME="+t.TempDir())
	if out, err := adapt.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
