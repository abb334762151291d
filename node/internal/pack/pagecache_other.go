//go:build !linux

package pack

import "github.com/cockroachdb/pebble/v2/vfs"

// dropPageCache does nothing outside Linux.
func dropPageCache(vfs.File) {}
