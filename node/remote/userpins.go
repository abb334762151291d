package remote

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/ipfs/go-cid"

	"github.com/holdfast-ipfs/holdfast/api"
)

type listedPin struct {
	c    cid.Cid
	name string
}

// listPins calls take for each pin of a type. It requests one JSON document, because a stream of
// pins has no final record and a truncated one would look complete.
func (c *client) listPins(ctx context.Context, kind string, opts options, take func(listedPin) error) error {
	all := options{"type": kind, "names": true}
	maps.Copy(all, opts)
	var found struct {
		Keys map[string]struct{ Name string }
	}
	if err := c.call(ctx, "pin/ls", nil, all, &found); err != nil {
		return err
	}
	for _, text := range slices.Sorted(maps.Keys(found.Keys)) {
		one, err := c.listedCid(text)
		if err == nil {
			err = take(listedPin{one, found.Keys[text].Name})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *client) listedCid(text string) (cid.Cid, error) {
	one, err := cid.Decode(text)
	if err != nil {
		return cid.Undef, api.Errorf(api.CodeUnavailable, "%s listed a pin with the invalid CID %q: %w", c.name, text, err)
	}
	return one, nil
}

// userPins gives access to the pins in the node that the cluster did not make.
type userPins struct {
	*conn
}

var errStopped = errors.New("enough")

// UserPins yields the node's pins that the cluster did not make. An error ends the sequence.
func (u userPins) UserPins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return func(yield func(api.NodePin, error) bool) {
		ctx, done, err := u.begin(ctx, "list user pins")
		if err != nil {
			yield(api.NodePin{}, err)
			return
		}
		defer done()
		for kind, mode := range map[string]api.PinMode{"recursive": api.ModeRecursive, "direct": api.ModeDirect} {
			err := u.listPins(ctx, kind, nil, func(pin listedPin) error {
				if !isClusterPin(pin.name) && !yield(api.NodePin{Cid: api.NewCid(pin.c), Mode: mode, Name: pin.name}, nil) {
					return errStopped
				}
				return nil
			})
			if errors.Is(err, errStopped) {
				return
			}
			if err != nil {
				yield(api.NodePin{}, fmt.Errorf("list user pins: %w", withCause(ctx, err)))
				return
			}
		}
	}
}

// DropUserPins removes the user pins of cids and returns how many there were. The cluster's own
// pins are not affected.
func (u userPins) DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error) {
	ctx, done, err := u.begin(ctx, "remove user pins")
	if err != nil {
		return 0, err
	}
	defer done()
	names, err := u.pinNames(ctx, cids)
	if err != nil {
		return 0, withCause(ctx, err)
	}
	for _, c := range cids {
		name, pinned := names[c]
		if !pinned {
			pinned, err = u.pinnedDirectly(ctx, c)
		}
		if err == nil && pinned && !isClusterPin(name) {
			dropped++
			err = u.pinRemove(ctx, c)
		}
		if err != nil {
			return dropped, fmt.Errorf("remove user pins: %w", withCause(ctx, err))
		}
	}
	return dropped, nil
}
