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

// listed is a pin as the node lists it.
type listed struct {
	c    cid.Cid
	name string
}

// list goes through the pins of a type. It asks for one JSON document, because a stream of pins has
// no final record and a truncated one would pass for complete.
func (c *client) list(ctx context.Context, kind string, with options, take func(listed) error) error {
	with = maps.Clone(with)
	if with == nil {
		with = options{}
	}
	with["type"], with["names"] = kind, true
	var found struct {
		Keys map[string]struct{ Name string }
	}
	if err := c.call(ctx, "pin/ls", nil, with, &found); err != nil {
		return err
	}
	for _, text := range slices.Sorted(maps.Keys(found.Keys)) {
		one, err := c.listedCid(text)
		if err == nil {
			err = take(listed{one, found.Keys[text].Name})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// listedCid decodes a CID in a list of pins.
func (c *client) listedCid(text string) (cid.Cid, error) {
	one, err := cid.Decode(text)
	if err != nil {
		return cid.Undef, api.Errorf(api.CodeUnavailable, "%s lists a pin of %q: %w", c.name, text, err)
	}
	return one, nil
}

// userPins are the pins in the node that the cluster did not make.
type userPins struct {
	*link
	pins *pinning
}

var errEnough = errors.New("enough")

// UserPins yields them. An error ends it.
func (u userPins) UserPins(ctx context.Context) iter.Seq2[api.NodePin, error] {
	return func(yield func(api.NodePin, error) bool) {
		ctx, done, err := u.begin(ctx, "list the pins of users")
		if err != nil {
			yield(api.NodePin{}, err)
			return
		}
		defer done()
		for kind, mode := range map[string]api.PinMode{"recursive": api.ModeRecursive, "direct": api.ModeDirect} {
			err := u.list(ctx, kind, nil, func(pin listed) error {
				if !isOurs(pin.name) && !yield(api.NodePin{Cid: api.NewCid(pin.c), Mode: mode, Name: pin.name}, nil) {
					return errEnough
				}
				return nil
			})
			if errors.Is(err, errEnough) {
				return
			}
			if err != nil {
				yield(api.NodePin{}, fmt.Errorf("list the pins of users: %w", ended(ctx, err)))
				return
			}
		}
	}
}

// DropUserPins removes such pins, and says how many there were. What the cluster keeps is
// kept by pins of its own.
func (u userPins) DropUserPins(ctx context.Context, cids []cid.Cid) (dropped int, err error) {
	ctx, done, err := u.begin(ctx, "drop pins of users")
	if err != nil {
		return 0, err
	}
	defer done()
	names, err := u.names(ctx, cids)
	if err != nil {
		return 0, ended(ctx, err)
	}
	for _, c := range cids {
		name, pinned := names[c]
		if !pinned {
			pinned, err = u.pins.pinnedDirectly(ctx, c)
		}
		if err == nil && pinned && !isOurs(name) {
			dropped++
			err = u.pins.remove(ctx, c)
		}
		if err != nil {
			return dropped, fmt.Errorf("drop pins of users: %w", ended(ctx, err))
		}
	}
	return dropped, nil
}
