package defaultcode

import (
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Check validates the erasure settings of a namespace. Either may be zero.
func Check(code api.Erasure, minSize uint64) error {
	if minSize > 0 && minSize < api.MinShardSize {
		return api.Errorf(api.CodeInvalid, "erasure-min-size is %d bytes, but must be at least %s; give a unit, such as 64MiB",
			minSize, api.Bytes(api.MinShardSize))
	}
	return (&api.PinOptions{Erasure: code}).Validate()
}

// Applies reports whether a request with options leaves the form of size bytes to a namespace that has a code.
// The versions of a sync, follow, MFS tree or pin update share their blocks, which stripes would not.
func Applies(namespace api.Namespace, o api.PinOptions, size uint64) bool {
	if namespace.Erasure == "" || size < namespace.ErasureFrom() {
		return false
	}
	for key := range o.Metadata {
		if strings.HasPrefix(key, "holdfast-") { // the cluster manages this pin
			return false
		}
	}
	chooses := o.InShards() || o.ReplicationFactorMin != 0 || o.ReplicationFactorMax != 0 || len(o.UserAllocations)+len(o.Prefer) > 0 || o.HasTags()
	return !chooses && o.Mode.MaxDepth() < 0 && !o.PinUpdate.Defined() && !(api.Pin{PinOptions: o}).IsFiles()
}

// Gives reports whether a namespace's claims on a CID get its code when they first get a size. Each must be pending
// and leave the form to it. options are their merged ones, and peers is the size of the cluster.
func Gives(namespace api.Namespace, options api.PinOptions, own []api.Claim, size uint64, peers int) bool {
	code := namespace.Erasure
	if options.ReplicationFactorMin == api.Everywhere || options.ReplicationFactorMax > code.Copies() || peers < code.Width() {
		return false
	}
	for _, claim := range own {
		byUser := claim.ID.Key == "" || claim.ID.IsRequest()
		if !byUser || !claim.Pending || !Applies(namespace, requested(claim), size) {
			return false
		}
	}
	return true
}

// requested returns the options of a claim without the cluster's defaults.
func requested(claim api.Claim) api.PinOptions {
	o := claim.Options
	if claim.Inherited.Replication {
		o.ReplicationFactorMin, o.ReplicationFactorMax = 0, 0
	}
	if claim.Inherited.Require {
		o.Require = nil
	}
	if claim.Inherited.Avoid {
		o.Avoid = nil
	}
	return o
}
