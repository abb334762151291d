package fusemount

import (
	"bufio"
	"errors"
	"io"
	"os"
	"os/exec"
	"strings"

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

// findMounts returns the FUSE mount points in a Linux mountinfo table whose source has the given suffix.
func findMounts(table io.Reader, source string) (paths []string) {
	lines := bufio.NewScanner(table)
	for lines.Scan() {
		mount, device, ok := strings.Cut(lines.Text(), " - ")
		fields, of := strings.Fields(mount), strings.Fields(device)
		if ok && len(fields) > 4 && len(of) > 1 && strings.HasPrefix(of[0], "fuse") && strings.HasSuffix(of[1], source) {
			paths = append(paths, unescape.Replace(fields[4]))
		}
	}
	return paths
}

var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)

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
