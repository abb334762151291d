package deciding

import (
	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// takeFilename removes the file names from a request and the caller's pin, and returns the one to store.
// An existing pin keeps its own, or none: holders verify their blocks only if a request repeats all options.
func takeFilename(req *api.PinRequest, current *api.Pin) string {
	if req.Revision != 0 { // it carries the stored options
		return ""
	}
	name := req.Options.Metadata[filename.Key]
	if current.Revision != 0 {
		name = current.Metadata[filename.Key]
	}
	req.Options.Metadata, current.Metadata = filename.Without(req.Options.Metadata), filename.Without(current.Metadata)
	return name
}
