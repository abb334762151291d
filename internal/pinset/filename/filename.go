package filename

import (
	"cmp"
	"maps"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Key is the metadata key. It lacks the prefix "holdfast-", which marks the pins that the cluster manages.
const Key = "holdfast.filename"

const maxBytes = 255

// Title returns the name of a pin, or else that of its file, or "".
func Title(o api.PinOptions) string { return cmp.Or(o.Name, o.Metadata[Key]) }

// OfDirectory returns the file name for a directory that an upload wraps around entries.
func OfDirectory(entries ...string) string { return "Directory with " + strings.Join(entries, ", ") }

// Set replaces the file name of a pin. A pin with a name or other metadata gets none, so programs
// read back exactly the metadata that they wrote.
func Set(o *api.PinOptions, name string) {
	if o.Metadata = Without(o.Metadata); name == "" || o.Name != "" || len(o.Metadata) > 0 {
		return
	}
	if name = strings.ToValidUTF8(name, "\ufffd"); len(name) > maxBytes {
		name = strings.ToValidUTF8(name[:maxBytes-len("…")], "") + "…"
	}
	o.Metadata = map[string]string{Key: name}
}

// Without returns the metadata that a user wrote. It does not modify its argument.
func Without(metadata map[string]string) map[string]string {
	if _, has := metadata[Key]; !has {
		return metadata
	}
	if len(metadata) == 1 {
		return nil
	}
	metadata = maps.Clone(metadata)
	delete(metadata, Key)
	return metadata
}
