//go:build !linux

package fusemount

import "os/exec"

// listMounts returns nil, because only Linux has a mountinfo table.
func listMounts(string) []string { return nil }

// detach unmounts path even if it is in use.
func detach(path string) error { return exec.Command("umount", "-f", path).Run() }
