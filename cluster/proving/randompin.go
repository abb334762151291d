package proving

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"math"
	mathrand "math/rand/v2"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state"
)

const (
	// windowSize is the number of pins read per CID prefix. It is large enough to even out the gaps
	// between their hashes.
	windowSize = 32
	// maxPrefixes bounds the work of picking one random pin, because users can create any number of CID
	// prefixes. The next pick resumes where this one stopped.
	maxPrefixes = 1024
)

// randomPin picks one of a peer's pins almost uniformly, without reading many. With a biased choice
// a cheating peer could store only the likely pins.
func (p *Prover) randomPin(of peer.ID) (pin api.Pin, found bool, err error) {
	var after api.Cid
	if cursor, ok := p.drawCursors.LoadAndDelete(of); ok {
		after = cursor.(api.Cid)
	}
	var all float64
	for range maxPrefixes {
		next, err := readPins(p.deps.State, api.PinFilter{Peer: of, After: after, Limit: windowSize})
		if err != nil || len(next) == 0 {
			return pin, found, err
		}
		f := prefixOf(next[0].Cid.Cid)
		window, count, err := f.sample(p.deps.State, of, f.leading(next))
		if err != nil {
			return pin, false, err
		}
		if all += count; mathrand.Float64()*all < count {
			pin, found = window[mathrand.IntN(len(window))], true
		}
		after = f.withDigest(bytes.Repeat([]byte{0xff}, f.length))
	}
	p.drawCursors.Store(of, after)
	return pin, found, nil
}

// cidPrefix is the part of a CID before its digest. The pinset is ordered by CID bytes, so pins are
// grouped by prefix and uniformly distributed within each group.
type cidPrefix struct {
	head   string // the bytes before the digest
	length int    // digest length
}

func prefixOf(c cid.Cid) cidPrefix {
	key, length := c.KeyString(), c.Prefix().MhLength
	return cidPrefix{head: key[:len(key)-length], length: length}
}

// withDigest returns the CID with this prefix and digest.
func (f cidPrefix) withDigest(digest []byte) api.Cid {
	return api.NewCid(cid.MustParse(append([]byte(f.head), digest...))) // valid, because the prefix came from a valid CID
}

// leading returns the initial run of pins that have this prefix.
func (f cidPrefix) leading(pins []api.Pin) []api.Pin {
	for i, pin := range pins {
		if prefixOf(pin.Cid.Cid) != f {
			return pins[:i]
		}
	}
	return pins
}

// position returns the first 64 bits of a CID's digest.
func (f cidPrefix) position(c api.Cid) uint64 {
	var lead [8]byte
	copy(lead[:], c.KeyString()[len(f.head):])
	return binary.BigEndian.Uint64(lead[:])
}

// sample returns a window of a peer's pins with this prefix, and estimates their total number from
// the window's density. first holds the first such pins. The window starts at a random digest, so
// deliberately clustered CIDs attract no extra challenges.
func (f cidPrefix) sample(pinset *state.Pinset, of peer.ID, first []api.Pin) (window []api.Pin, count float64, err error) {
	if len(first) < windowSize {
		return first, float64(len(first)), nil
	}
	digest := make([]byte, f.length)
	_, _ = rand.Read(digest) // never fails
	from := f.withDigest(digest)
	if window, err = readPins(pinset, api.PinFilter{Peer: of, After: from, Limit: windowSize}); err != nil {
		return nil, 0, err
	}
	window = append(f.leading(window), first...)[:windowSize]           // wrap around
	span := f.position(window[windowSize-1].Cid) - f.position(from) - 1 // a distance of zero means a full circle
	return window, windowSize * math.MaxUint64 / (float64(span) + 1), nil
}

// readPins returns the pins that filter selects.
func readPins(pinset *state.Pinset, filter api.PinFilter) (pins []api.Pin, _ error) {
	for pin, err := range pinset.Pins(filter) {
		if err != nil {
			return nil, err
		}
		pins = append(pins, pin)
	}
	return pins, nil
}
