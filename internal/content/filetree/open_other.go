//go:build !linux

package filetree

import "os"

func openRegular(path string) (*os.File, error) { return os.Open(path) }
