//go:build !unix

package main

import "os"

// inodeIdentity returns "": only the size and the modification time identify a file on this system.
func inodeIdentity(*os.File) string { return "" }
