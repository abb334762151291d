// Package reserve sets a part of a disk aside, for what a peer must write when others have filled the disk.
package reserve
