package pinlist

import (
	"cmp"
	"hash/maphash"

	"github.com/holdfast-ipfs/holdfast/api"
)

const (
	// repeatWindow is how many distinct pins a Reader remembers at least. It keeps up to twice as many.
	repeatWindow = 100_000
	// maxRepeatWarnings leaves space for the other warnings of a list.
	maxRepeatWarnings = 5
)

// repeats has the latest pins of a list, by the hash of their CID or path.
type repeats struct {
	seed          maphash.Seed
	recent, older map[uint64]occurrence
	found         int
}

type occurrence struct {
	line          int
	name, options uint64 // hashes
}

// WarnOfRepeat makes a pin separate if its CID or path was last given under another name, and otherwise adds a warning
// if it had other options. Call it for each valid pin, with the options that will be used and the line number that the
// user sees, and not concurrently with Next.
func (r *Reader) WarnOfRepeat(line int, pin *api.BulkLine) {
	s := &r.repeats
	if s.recent == nil || len(s.recent) == repeatWindow {
		s.older, s.recent = s.recent, map[uint64]occurrence{}
	}
	options := pin.Options
	options.Mode = cmp.Or(options.Mode, api.ModeRecursive)
	key := maphash.String(s.seed, cmp.Or(pin.Cid.KeyString(), string(pin.Path)))
	earlier, current := cmp.Or(s.recent[key], s.older[key]), occurrence{line, maphash.String(s.seed, options.Name), maphash.String(s.seed, options.Query().Encode())}
	s.recent[key] = current
	if earlier.line == 0 || earlier.options == current.options {
		return
	}
	if options.Name != "" && earlier.name != current.name {
		pin.Separate = true
		return
	}
	if s.found++; s.found > maxRepeatWarnings {
		r.warn("more lines repeat a CID with other options")
		return
	}
	r.warn("%.300s of line %d is repeated in line %d with other options; the later values replace the earlier",
		cmp.Or(pin.Cid.String(), string(pin.Path)), earlier.line, line)
}
