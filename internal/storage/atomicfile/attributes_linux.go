package atomicfile

import (
	"os"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// aclAttribute holds the access control list. With one, the group bits of a mode only limit its entries.
	aclAttribute      = "system.posix_acl_access"
	maxAttributeBytes = 64 << 10
)

// copyAttributes copies the access control list, the SELinux label and the user's attributes. It fails only for the first.
func copyAttributes(to *os.File, path string) error {
	fd, buffer := int(to.Fd()), make([]byte, maxAttributeBytes)
	_ = unix.Fremovexattr(fd, aclAttribute) // it has one only if its directory has a default
	n, err := unix.Listxattr(path, buffer)
	if err != nil {
		return nil // the file system has none
	}
	for name := range strings.SplitSeq(string(buffer[:n]), "\x00") {
		if name != aclAttribute && name != "security.selinux" && !strings.HasPrefix(name, "user.") {
			continue
		}
		n, err := unix.Getxattr(path, name, buffer)
		if err == nil {
			err = unix.Fsetxattr(fd, name, buffer[:n], 0)
		}
		if err != nil && name == aclAttribute {
			return err
		}
	}
	return nil
}
