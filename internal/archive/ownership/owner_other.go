//go:build !unix

package ownership

import "io/fs"

func otherOwner(fs.FileInfo) (user, group int, other bool) { return 0, 0, false }

func hasOneName(fs.FileInfo) bool { return false }
