package fusemount

import (
	"os"
	"os/exec"
	"strings"

	"github.com/holdfast-ipfs/holdfast/api"
)

// explainMountError adds the likely cause and the fix to a mount error.
func explainMountError(path string, others bool, err error) error {
	missing := func(name string) bool {
		_, err := exec.LookPath(name)
		return err != nil
	}
	hint := "see the kernel log for the cause"
	switch _, no := os.Stat("/dev/fuse"); {
	case no != nil:
		hint = "this machine has no FUSE: load the kernel module 'fuse'. A container needs '--device /dev/fuse --cap-add SYS_ADMIN', " +
			"and a hardened service needs fewer restrictions (see docs/guides/gateway.md)"
	case missing("fusermount3") && missing("fusermount"):
		hint = "only root can mount without the program fusermount3; install the package fuse3. " +
			"A container needs the right to mount ('--cap-add SYS_ADMIN')"
	case others && os.Getuid() != 0:
		hint = "ipfs.mount_allow_other needs the line 'user_allow_other' in /etc/fuse.conf unless the peer runs as root"
	}
	return api.Errorf(api.CodeUnavailable, "mount %s: %s (%s)", path, hint, strings.TrimSpace(err.Error()))
}
