package upload

import (
	"context"
	"net/url"
	"slices"

	"github.com/holdfast-ipfs/holdfast/api"
)

// commonKeys are the add options whose names applications also use for their own metadata, as in
// hash=CHECKSUM, format=mp4 or mode=0644.
var commonKeys = []string{"format", "hash", "hidden", "layout", "local", "metadata", "mode", "origins", "priority", "progress", "recursive", "shard"}

// mergeMetadata adds to query the keys of metadata that it lacks. It leaves out, and returns, the common
// keys whose value is not one of that option. A wrong value of any other option fails the upload.
func (s *Service) mergeMetadata(ctx context.Context, query url.Values, metadata map[string]string) (ignored []string) {
	for key, value := range metadata {
		switch {
		case query.Has(key):
		case slices.Contains(commonKeys, key) && !s.isOption(ctx, key, value):
			ignored = append(ignored, key)
		default:
			query.Set(key, value)
		}
	}
	slices.Sort(ignored)
	return ignored
}

func (s *Service) isOption(ctx context.Context, key, value string) bool {
	if key == "shard" && value != "true" && value != "false" { // 1 is the number of an application's shard
		return false
	}
	code := api.CodeOf(s.checkOptions(ctx, url.Values{key: {value}, "only-hash": {"true"}}.Encode(), 0))
	return code != api.CodeInvalid && code != api.CodeUnsupported
}
