package fusemount

import (
	"bufio"
	"io"
	"os"
	"os/exec"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// explain says what a machine lacks on which nothing can be mounted.
func explain(path string, others bool, err error) error {
	missing := func(name string) bool {
		_, err := exec.LookPath(name)
		return err != nil
	}
	hint := "the reason may be in the kernel's log"
	switch _, no := os.Stat("/dev/fuse"); {
	case no != nil:
		hint = "this machine has no FUSE: load the kernel module 'fuse'. A container needs '--device /dev/fuse --cap-add SYS_ADMIN', a hardened service less hardening (docs/deployment.md)"
	case missing("fusermount3") && missing("fusermount"):
		hint = "only root can mount without the program fusermount3; install the package fuse3. A container needs the right to mount ('--cap-add SYS_ADMIN')"
	case others && os.Getuid() != 0:
		hint = "ipfs.mount_allow_other needs a line 'user_allow_other' in /etc/fuse.conf where the peer does not run as root"
	}
	return api.Errorf(api.CodeUnavailable, "mount %s: %s (%s)", path, hint, strings.TrimSpace(err.Error()))
}

// findMounts returns the paths that a table of mounts, as Linux has it, knows by a source
// that ends so.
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

// unescape undoes what the kernel does to paths with spaces.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`)
