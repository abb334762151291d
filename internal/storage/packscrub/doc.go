// Package packscrub connects the tracker's full scrub to the packs of the embedded node. Its values
// travel in contexts, so that neither package exports them.
package packscrub
