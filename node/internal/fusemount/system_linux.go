package fusemount

import (
	"errors"
	"os"
	"os/exec"

	"golang.org/x/sys/unix"
)

// left returns where something is mounted whose source ends so.
func left(source string) []string {
	table, err := os.Open("/proc/self/mountinfo")
	if err != nil {
		return nil
	}
	defer table.Close()
	return findMounts(table, source)
}

// detach unmounts what may be in use.
func detach(path string) error {
	err := unix.Unmount(path, unix.MNT_DETACH)
	for _, program := range []string{"fusermount3", "fusermount"} {
		if err == nil {
			return nil
		}
		// Root alone may do it without.
		if other := exec.Command(program, "-u", "-z", path).Run(); other == nil {
			return nil
		} else {
			err = errors.Join(err, other)
		}
	}
	return err
}
