package layout

import (
	"crypto/rand"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// importedPrefix begins the ID of a layout that an import builds in place of the saved one. Earlier releases take it
// for any other ID.
const importedPrefix = "IMPORTED"

// NewImportedID returns a random ID for such a layout.
func NewImportedID() string { return importedPrefix + rand.Text()[len(importedPrefix):] }

// MayNeedUnlinkedBlocks reports whether an unfinished pin may need blocks of shards that are not in the pinset, and to
// which no root leads: those that an import has yet to add, or those from which it builds new shards.
func (l Layout) MayNeedUnlinkedBlocks() bool {
	return l.ShardsMayHaveAll() || strings.HasPrefix(l.ID(), importedPrefix) && l.pin.Sharding.State == api.ShardsBuilding
}
