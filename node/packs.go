package node

import (
	"fmt"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/holdfast-ipfs/holdfast/node/internal/blockrepo"
)

// AllowPacks sets whether the repository in dir may start to store large blocks in pack files,
// which is the default. Without them writes are slower, but the first release can read every block.
// A repository that has pack files keeps using them. The node may be running.
func AllowPacks(dir string, allow bool) error {
	if err := blockrepo.AllowPacks(vfs.Default, dir, allow); err != nil {
		return fmt.Errorf("set the block format of the IPFS repository %s: %w", dir, err)
	}
	return nil
}
