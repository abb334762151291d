package adder

import (
	"path"
	"slices"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/filename"
)

// maxTopLevelNames is the number of entries after which a wrapping directory is named.
const maxTopLevelNames = 32

// noteTopLevel remembers the name of an entry of the wrapping directory.
func (o *outputs) noteTopLevel(entry api.AddedOutput) {
	if len(o.topLevel) < maxTopLevelNames && !strings.Contains(entry.Name, "/") && hasName(entry) {
		o.topLevel = append(o.topLevel, entry.Name)
	}
}

// hasName reports whether the client has named a file. Otherwise its output has the CID as its name.
func hasName(out api.AddedOutput) bool { return out.Name != "" && out.Name != out.Cid.String() }

// namedPinOptions is like pinOptions, and records what the upload calls a root, unless the client has chosen that.
func (s *sink) namedPinOptions(root api.AddedOutput) api.PinOptions {
	options := s.pinOptions(root.Cid)
	switch _, chosen := options.Metadata[filename.Key]; {
	case chosen:
	case s.plan.params.Wrap:
		if names := s.outputs.topLevel; len(names) > 0 {
			filename.Set(&options, filename.OfDirectory(slices.Sorted(slices.Values(names))...))
		}
	case s.plan.car: // a download has the archive's content
		if extension := path.Ext(root.Name); strings.EqualFold(extension, ".car") {
			filename.Set(&options, strings.TrimSuffix(root.Name, extension))
		}
	case hasName(root):
		filename.Set(&options, root.Name)
	}
	return options
}
