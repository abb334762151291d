package reserve

import (
	"syscall"
	"testing"
)

func TestSizesCountFragments(t *testing.T) {
	for name, st := range map[string]syscall.Statfs_t{
		"ext4":             {Bsize: 4096, Frsize: 4096, Blocks: 100, Bavail: 10},
		"virtiofs":         {Bsize: 1 << 20, Frsize: 4096, Blocks: 100, Bavail: 10},
		"no fragment size": {Bsize: 4096, Blocks: 100, Bavail: 10},
	} {
		if free, total := sizes(&st); free != 10*4096 || total != 100*4096 {
			t.Errorf("%s: %d of %d bytes are free", name, free, total)
		}
	}
}
