package backup

import (
	"maps"

	"github.com/holdfast-ipfs/holdfast/api"
)

// metaSyncTime is the metadata key that does not count toward the limits. Release 0.4 counts it, and refuses an
// entire export for one pin over them.
const metaSyncTime = "holdfast-sync-time"

// syncTimes is the field of a line that holds the times which would exceed the limits, by the key of their claim.
// Earlier releases ignore it, and order such a version by its number.
type syncTimes map[string]string

// take returns metadata within the limits. It does not modify its argument.
func (t *syncTimes) take(key string, metadata map[string]string) map[string]string {
	at, size := metadata[metaSyncTime], 0
	if at == "" {
		return metadata
	}
	for name, value := range metadata {
		size += len(name) + len(value)
	}
	if size <= api.MaxMetadataBytes && len(metadata) <= api.MaxMetadataKeys {
		return metadata
	}
	if *t == nil {
		*t = syncTimes{}
	}
	(*t)[key], metadata = at, maps.Clone(metadata)
	delete(metadata, metaSyncTime)
	return metadata
}

// putBack undoes take, and validates the result.
func (t syncTimes) putBack(key string, options *api.PinOptions) error {
	if t[key] == "" {
		return nil
	}
	metadata := map[string]string{metaSyncTime: t[key]}
	maps.Copy(metadata, options.Metadata)
	options.Metadata = metadata
	return options.Validate()
}
