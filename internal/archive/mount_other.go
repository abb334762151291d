//go:build !unix

package archive

// mountPoint returns "", because a path on an absent drive cannot be written to.
func mountPoint(string) string { return "" }
