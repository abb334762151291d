package fusemount

import (
	"errors"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// listMounts returns the FUSE mount points whose source has the given suffix.
func listMounts(source string) []string {
	table, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return nil
	}
	defer table.Close()
	return findMounts(table, source)
}

// detach unmounts path even if it is in use.
func detach(path string) error {
	err := unix.Unmount(path, unix.MNT_DETACH)
	for _, program := range []string{"fusermount3", "fusermount"} {
		if err == nil {
			return nil
		}
		// Only root can unmount without the helper program.
		if other := exec.Command(program, "-u", "-z", path).Run(); other == nil {
			return nil
		} else {
			err = errors.Join(err, other)
		}
	}
	return err
}
