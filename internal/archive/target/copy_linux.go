package target

import (
	"context"
	"io"
	"os"
	"runtime"

	"github.com/cockroachdb/pebble/v2/vfs"
	"golang.org/x/sys/unix"
)

// kernelChunk is how much is copied between two looks at the context.
const kernelChunk = 4 << 20

// copyInKernel appends the start of body to an empty file without passing it through this process,
// and returns how many bytes that were. The caller copies the rest, and meets any error again.
func copyInKernel(ctx context.Context, to vfs.File, body io.ReaderAt, size int64) int64 {
	from, ok := body.(*os.File)
	if !ok || to.Fd() == vfs.InvalidFd {
		return 0
	}
	defer runtime.KeepAlive(from)
	var done int64
	for done < size && ctx.Err() == nil {
		offset := done
		n, err := unix.CopyFileRange(int(from.Fd()), &offset, int(to.Fd()), nil, int(min(size-done, kernelChunk)), 0)
		if err != nil || n == 0 {
			break
		}
		// The disk starts writing while the rest is copied. The caller's sync reports errors.
		_ = unix.SyncFileRange(int(to.Fd()), done, int64(n), unix.SYNC_FILE_RANGE_WRITE)
		done += int64(n)
	}
	return done
}
