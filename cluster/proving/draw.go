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
	// window is how many pins of a form are read at a time. Of so many, the gaps between their
	// hashes are about even.
	window = 32
	// mostForms bounds the work of a draw: who may pin can make up forms. The next draw goes on
	// behind them.
	mostForms = 1024
)

// anyPin returns a pin of a peer, each about as likely as any other, without reading many: a peer
// that saves disks would keep those that are asked about.
func (p *Prover) anyPin(of peer.ID) (pin api.Pin, found bool, err error) {
	var after api.Cid
	if behind, was := p.drawn.LoadAndDelete(of); was {
		after = behind.(api.Cid)
	}
	var all float64
	for range mostForms {
		next, err := read(p.deps.State, api.PinFilter{Peer: of, After: after, Limit: window})
		if err != nil || len(next) == 0 {
			return pin, found, err
		}
		f := formOf(next[0].Cid.Cid)
		some, count, err := f.sample(p.deps.State, of, f.among(next))
		if err != nil {
			return pin, false, err
		}
		if all += count; mathrand.Float64()*all < count {
			pin, found = some[mathrand.IntN(len(some))], true
		}
		after = f.with(bytes.Repeat([]byte{0xff}, f.length))
	}
	p.drawn.Store(of, after)
	return pin, found, nil
}

// form is what CIDs have in common that differ in their digests only. The pinset is in the order
// of the CIDs' bytes: form by form, and within one spread evenly, as hashes are.
type form struct {
	head   string // the bytes before the digest
	length int    // of the digest
}

func formOf(c cid.Cid) form {
	key, length := c.KeyString(), c.Prefix().MhLength
	return form{head: key[:len(key)-length], length: length}
}

// with is the CID of this form that has a digest.
func (f form) with(digest []byte) api.Cid {
	return api.NewCid(cid.MustParse(append([]byte(f.head), digest...))) // as well formed as the one it is of
}

// among returns the pins of this form with which a list begins.
func (f form) among(pins []api.Pin) []api.Pin {
	for i, pin := range pins {
		if formOf(pin.Cid.Cid) != f {
			return pins[:i]
		}
	}
	return pins
}

// place is where a CID's digest lies among all there can be.
func (f form) place(c api.Cid) uint64 {
	var lead [8]byte
	copy(lead[:], c.KeyString()[len(f.head):])
	return binary.BigEndian.Uint64(lead[:])
}

// sample returns a window of a peer's pins of this form, of which the first are given, and about how
// many there are, by how close together they lie. The window is at a place of chance: who pins some
// CIDs that are close together draws no more questions for that.
func (f form) sample(pinset *state.Pinset, of peer.ID, first []api.Pin) (some []api.Pin, count float64, err error) {
	if len(first) < window {
		return first, float64(len(first)), nil
	}
	digest := make([]byte, f.length)
	_, _ = rand.Read(digest) // never fails
	from := f.with(digest)
	if some, err = read(pinset, api.PinFilter{Peer: of, After: from, Limit: window}); err != nil {
		return nil, 0, err
	}
	some = append(f.among(some), first...)[:window]         // behind the last comes the first
	span := f.place(some[window-1].Cid) - f.place(from) - 1 // none would be once round
	return some, window * math.MaxUint64 / (float64(span) + 1), nil
}

// read returns the pins that a filter selects.
func read(pinset *state.Pinset, filter api.PinFilter) (pins []api.Pin, _ error) {
	for pin, err := range pinset.Pins(filter) {
		if err != nil {
			return nil, err
		}
		pins = append(pins, pin)
	}
	return pins, nil
}
