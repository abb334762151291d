//go:build !linux

package target

import (
	"context"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// copyInKernel copies nothing on this system.
func copyInKernel(context.Context, vfs.File, io.ReaderAt, int64) int64 { return 0 }
