package audit

import (
	"fmt"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// PinHasher hashes single pins for the incremental digest. It covers the same fields as
// Hash, so the result does not depend on how a release encoded the pin. The zero value is
// ready for use, by one goroutine.
type PinHasher struct{ fields hasher }

// Sum returns the hash of the pin with the CID c, or 0 if pin is nil. peers is the peer table.
func (p *PinHasher) Sum(c []byte, pin *statepb.Pin, peers []peer.ID) (uint64, error) {
	if pin == nil {
		return 0, nil
	}
	p.fields.peers, p.fields.buf = peers, p.fields.buf[:0]
	p.fields.bytes(c)
	if err := p.fields.pin(pin); err != nil {
		return 0, fmt.Errorf("hash pin %x: %w", c, err)
	}
	return xxhash.Sum64(p.fields.buf), nil
}

// SumPins adds up the hashes of all pins. It ends when stop returns an error.
func SumPins(r pebble.Reader, peers []peer.ID, stop func() error) (uint64, error) {
	var hasher PinHasher
	var total uint64
	err := layout.Scan(r, []byte{layout.PrefixPin}, func(key, value []byte) error {
		if err := stop(); err != nil {
			return err
		}
		var pin statepb.Pin
		if err := pin.UnmarshalVTUnsafe(value); err != nil {
			return fmt.Errorf("decode pin %x: %w", key[1:], err)
		}
		sum, err := hasher.Sum(key[1:], &pin, peers)
		total += sum
		return err
	})
	return total, err
}
