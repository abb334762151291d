package fusemount

import (
	"slices"
	"strings"
	"testing"
)

// table is a sample of Linux's mountinfo.
const table = `22 1 0:21 / /proc rw,nosuid - proc proc rw
36 22 0:52 / /mnt/my\040files/ipfs rw,nosuid,nodev - fuse.holdfast ipfs@12D3KooWours rw,user_id=0
37 22 0:53 / /mnt/my\040files/mfs rw,nosuid,nodev shared:7 - fuse.holdfast mfs@12D3KooWours rw,user_id=0
38 22 0:54 / /ipfs rw - fuse.holdfast ipfs@12D3KooWother rw
39 22 0:55 / /ipfs2 rw - fuse.rawBridge ipfs rw
40 22 0:56 / /backup rw - ext4 /dev/x@12D3KooWours rw
`

// Only this node's mounts are found.
func TestFindMounts(t *testing.T) {
	want := []string{"/mnt/my files/ipfs", "/mnt/my files/mfs"}
	if got := findMounts(strings.NewReader(table), "@12D3KooWours"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
