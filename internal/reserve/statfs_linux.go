package reserve

import "syscall"

// blockSize returns the unit of the block counts. Bsize is the preferred transfer size, which is
// larger on some file systems, such as virtiofs.
func blockSize(st *syscall.Statfs_t) uint64 {
	if st.Frsize > 0 {
		return uint64(st.Frsize)
	}
	return uint64(st.Bsize)
}
