package deciding

import (
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster/internal/sharding"
)

// withSpreadWarning adds to a warning that the stripes of a pin do not survive the loss of a failure domain, if so.
func (c *Decider) withSpreadWarning(warning string, pin api.Pin) string {
	return strings.TrimSpace(warning + " " + sharding.SpreadWarning(c.deps.State, c, c.cfg.SpreadBy, pin))
}
