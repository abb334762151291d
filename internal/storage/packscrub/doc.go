// Package packscrub connects the tracker's full scrub to the packs of the embedded node. It is internal
// so that neither package exports any of it.
package packscrub
