// Package release builds the archives, Debian packages and checksums of "make dist". Its output
// depends only on the source, the commit and the Go version.
package release
