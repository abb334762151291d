package filetree

import (
	"os"
	"path/filepath"
)

// writableDescriptors omits the processes that cannot be inspected or have just ended.
func writableDescriptors() map[string][]string {
	byName := map[string][]string{}
	descriptors, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, descriptor := range descriptors {
		if target, err := os.Readlink(descriptor); err == nil && filepath.IsAbs(target) && isWritable(descriptor) { // not a socket or pipe
			name := filepath.Base(target)
			byName[name] = append(byName[name], descriptor)
		}
	}
	return byName
}
