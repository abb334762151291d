package packscrub

import "context"

// Round identifies a full scrub. A pack counts as verified only in the round that read it.
type Round int64

// Packs is the block store of the embedded node.
type Packs interface {
	// Verify reads the finished packs that the round has not read yet, with one reader per disk.
	// Damage is not an error. After an error, another call reads the rest.
	Verify(context.Context, Pass) error
	// EndRound follows the check of the last pin. It moves the blocks that still wait for a pack, and logs
	// the outcome of the migration.
	EndRound(context.Context)
	// Uses returns a counter of the block reads and writes that are not the full scrub's.
	Uses() uint64
	// Overflows returns a counter of the corrupt blocks that were found while the node's list of them was full.
	Overflows() uint64
}

// Pass holds the arguments of Packs.Verify. Its functions may be called concurrently.
type Pass struct {
	Round Round
	// Begin receives the bytes that the round has already covered, and those of all finished packs.
	// It is not called for a store without packs.
	Begin func(done, total uint64)
	// NewPace is called once per disk, after Begin.
	NewPace func() Pace
	// Corrupt is called before a corrupt block is recorded.
	Corrupt func()
}

// Pace receives the bytes read since its last call, and may block. idle reports that the reader may
// keep its disk busy by reading ahead.
type Pace func(ctx context.Context, bytes uint64) (idle bool, err error)

// Check makes the node's check of a pin part of a full scrub: leaves in the packs that the round has
// verified are looked up instead of read. It is not safe for concurrent use.
type Check struct {
	Round Round

	blocks int
	bytes  uint64
}

// AddLookup counts a block that was looked up instead of read.
func (c *Check) AddLookup(size int) { c.blocks, c.bytes = c.blocks+1, c.bytes+uint64(size) }

// TakeLookups returns the counts of AddLookup and resets them.
func (c *Check) TakeLookups() (blocks int, bytes uint64) {
	blocks, bytes, c.blocks, c.bytes = c.blocks, c.bytes, 0, 0
	return blocks, bytes
}

type checkKey struct{}

// WithCheck returns a context that carries c.
func WithCheck(ctx context.Context, c *Check) context.Context {
	return context.WithValue(ctx, checkKey{}, c)
}

// CheckOf returns the check in ctx, or nil outside a full scrub.
func CheckOf(ctx context.Context) *Check {
	c, _ := ctx.Value(checkKey{}).(*Check)
	return c
}
