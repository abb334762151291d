package listing

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
	"github.com/holdfast-ipfs/holdfast/state/statepb"
)

// Viewer reads pins together with one namespace's claims on them.
type Viewer struct {
	namespace string
	pins      *pebble.Iterator
	claims    *cursor

	// The result of the last Load, reused if the next is for the same CID.
	cid cid.Cid
	pin *statepb.Pin
	own []*statepb.Claim
}

// NewViewer returns a Viewer of a snapshot. It must be closed.
func NewViewer(snapshot pebble.Reader, namespace string) (*Viewer, error) {
	pins, err := snapshot.NewIter(nil) // without the last level's filters, because most CIDs are pinned
	if err != nil {
		return nil, fmt.Errorf("read pins: %w", err)
	}
	claims, err := newCursor(snapshot, layout.Scope(layout.PrefixClaim, namespace), cid.Undef)
	if err != nil {
		return nil, errors.Join(err, pins.Close())
	}
	return &Viewer{namespace: namespace, pins: pins, claims: claims}, nil
}

// Load returns the pin of a CID, or nil, and the namespace's claims on it. A plain pin is a claim of the
// default namespace.
func (v *Viewer) Load(c cid.Cid) (pin *statepb.Pin, own []*statepb.Claim, err error) {
	if c == v.cid {
		return v.pin, v.own, nil
	}
	key := layout.PinKey(c.Bytes())
	if !v.pins.SeekPrefixGE(key) || !bytes.Equal(v.pins.Key(), key) {
		return nil, nil, v.pins.Error()
	}
	value, err := v.pins.ValueAndErr()
	if err != nil {
		return nil, nil, err
	}
	pin = &statepb.Pin{}
	if err := pin.UnmarshalVTUnsafe(bytes.Clone(value)); err != nil {
		return nil, nil, fmt.Errorf("decode pin %s: %w", c, err)
	}
	if pin.Claimed {
		if own, err = v.loadClaims(key[1:]); err != nil {
			return nil, nil, err
		}
	} else if v.namespace == api.DefaultNamespace && !layout.IsShard(pin) {
		own = append(own, layout.PlainClaim(pin))
	}
	v.cid, v.pin, v.own = c, pin, own
	return pin, own, nil
}

func (v *Viewer) loadClaims(c []byte) (own []*statepb.Claim, err error) {
	for v.claims.seek(c); v.claims.valid() && bytes.HasPrefix(v.claims.cid(), c); v.claims.it.Next() {
		value, err := v.claims.it.ValueAndErr()
		if err != nil {
			return nil, err
		}
		claim, err := layout.DecodeClaim(layout.ClaimRef{Namespace: v.namespace, Key: string(v.claims.cid()[len(c):])}, bytes.Clone(value))
		if err != nil {
			return nil, err
		}
		own = append(own, claim)
	}
	return own, v.claims.it.Error()
}

// Close releases the iterators.
func (v *Viewer) Close() error { return errors.Join(v.pins.Close(), v.claims.close()) }
