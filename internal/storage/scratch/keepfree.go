//go:build !windows

package scratch

import "github.com/holdfast-ipfs/holdfast/internal/reserve"

// keepFree returns the bytes that tables may not use on a disk of the given size.
func keepFree(total uint64) uint64 { return max(reserve.MinFree, reserve.Headroom(total)/2) }
