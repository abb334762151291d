//go:build !unix

package filetree

import "os"

func inodeOf(*os.File, os.FileInfo) inode { return inode{} }
