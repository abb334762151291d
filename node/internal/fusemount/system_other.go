//go:build !linux

package fusemount

import "os/exec"

// left knows of none: only Linux has the table that it needs.
func left(string) []string { return nil }

// detach unmounts what may be in use.
func detach(path string) error { return exec.Command("umount", "-f", path).Run() }
