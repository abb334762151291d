package archive

import (
	"context"
	"io"
	"slices"
	"syscall"
	"testing"
	"testing/iotest"
)

// badRange is a target in which a part of one file cannot be read.
type badRange struct {
	*memory
	name     string
	from, to int64
}

func (b badRange) Get(ctx context.Context, name string, offset, length int64) (io.ReadCloser, error) {
	body, err := b.memory.Get(ctx, name, offset, length)
	if err == nil && name == b.name && offset < b.to {
		body = io.NopCloser(io.MultiReader(io.LimitReader(body, b.from-offset), iotest.ErrReader(syscall.EIO)))
	}
	return body, err
}

func TestRepairOfManyUnreadableBlocks(t *testing.T) {
	t.Parallel()
	c, m := newCluster(1), newMemory()
	for range 12 * maxBadReads {
		c.pin(c.leaf(10), -1)
	}
	first := run(t, open(t, m), c)
	pack := slices.MaxFunc(m.names(packsDir), func(x, y string) int { return m.size(x) - m.size(y) })
	a := open(t, badRange{m, pack, 500, int64(len(m.files[pack])) - 500})
	readable, bad := restore(t, a, first)
	if len(bad) <= maxBadReads {
		t.Fatalf("only %d blocks are unreadable", len(bad))
	}
	verify(t, a, VerifyOptions{Repair: true})
	if left, _ := restore(t, a, first); len(left) < len(readable)-1 { // one may have an unreadable header
		t.Errorf("the repair left %d of %d readable blocks", len(left), len(readable))
	}
	wantContent(t, a, run(t, a, c), c.content(t))
	wantSound(t, a)
}
