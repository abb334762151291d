package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

const (
	// atOnce is how many requests about pins or blocks go at a time.
	atOnce = 16
	// askPins is how many pins one request asks about. Their CIDs are in its address.
	askPins = 100
)

// pinning has the node keep what the cluster asks for.
//
// A recursive pin of the cluster's is one of the node's, by the name of nameOurs. Where a
// user of the node has pinned the same CID, the user's pin stays as it is and ours is a
// root beside it, which lies within its own CID and leads there. The same is done for
// direct pins: that root leads to the block under the raw codec, by which it has no links.
type pinning struct {
	*link
	held   *holding
	survey *survey

	mu      sync.Mutex
	fetched map[string]bool // pins that Fetch has made and Pin has not heard of
}

// beside is a root that keeps what a CID keeps.
func beside(c cid.Cid) (cid.Cid, error) {
	root, err := inlinecid.Root(c)
	if err != nil {
		return cid.Undef, api.Errorf(api.CodeInvalid, "%s cannot be pinned in a node that runs elsewhere: %w", c, err)
	}
	return root, nil
}

// alone is a block's CID by which it has no links.
func alone(c cid.Cid) cid.Cid { return cid.NewCidV1(cid.Raw, c.Hash()) }

// isDirect says whether a pin keeps less than a recursive one would.
func isDirect(pin api.Pin) bool { return pin.Mode == api.ModeDirect && pin.Cid.Type() != cid.Raw }

// root is what the node is to pin for a pin of the cluster's, and whether it has done so.
func (p *pinning) root(ctx context.Context, pin api.Pin) (root cid.Cid, pinned bool, err error) {
	c := pin.Cid.Cid
	if isDirect(pin) {
		c = alone(c)
	} else {
		names, err := p.names(ctx, []cid.Cid{c})
		if err != nil {
			return cid.Undef, false, err
		}
		name, taken := names[c]
		if name == nameOurs {
			return c, true, nil
		}
		if !taken {
			taken, err = p.pinnedDirectly(ctx, c)
		}
		if err != nil || !taken {
			return c, false, err
		}
	}
	if root, err = beside(c); err != nil {
		return cid.Undef, false, err
	}
	names, err := p.names(ctx, []cid.Cid{root})
	_, pinned = names[root]
	return root, pinned, err
}

// names are those of the recursive pins among some CIDs; of others there is none.
func (c *client) names(ctx context.Context, cids []cid.Cid) (map[cid.Cid]string, error) {
	out := make(map[cid.Cid]string, len(cids))
	for len(cids) > 0 {
		part := cids[:min(len(cids), askPins)]
		args, at := make([]string, len(part)), make(map[string]int, len(part))
		for i, one := range part {
			args[i] = one.String()
			at[args[i]] = i
		}
		var found struct {
			Keys map[string]struct{ Name string }
		}
		err := c.ask(ctx, "pin/ls", args, options{"type": "recursive", "names": true}, &found)
		if absent, is := notPinned(err); is {
			i, asked := at[absent]
			if !asked {
				return nil, err
			}
			cids = append(append(make([]cid.Cid, 0, len(cids)), cids[:i]...), cids[i+1:]...)
			continue
		}
		if err != nil {
			return nil, err
		}
		for text, pin := range found.Keys {
			one, err := cid.Decode(text)
			if err != nil {
				return nil, api.Errorf(api.CodeUnavailable, "%s lists a pin of %q: %w", c.name, text, err)
			}
			out[one] = pin.Name
		}
		cids = cids[len(part):]
	}
	return out, nil
}

// notPinned says whether an answer means that a CID is not pinned, and which.
func notPinned(err error) (which string, is bool) {
	if api.CodeOf(err) != api.CodeNotFound {
		return "", false
	}
	_, rest, found := strings.Cut(err.Error(), "path '")
	which, rest, closed := strings.Cut(rest, "'")
	return strings.TrimPrefix(which, "/ipfs/"), found && closed && strings.HasPrefix(rest, " is not pinned")
}

func (p *pinning) pinnedDirectly(ctx context.Context, c cid.Cid) (bool, error) {
	err := p.ask(ctx, "pin/ls", []string{c.String()}, options{"type": "direct"}, nil)
	if _, is := notPinned(err); is {
		return false, nil
	}
	return err == nil, err
}

var errStalled = errors.New("no block came")

// leastQuiet is how long the node may say nothing new at least: it tells twice a second
// how far it is.
const leastQuiet = 1500 * time.Millisecond

// add pins a root. The node fetches what it lacks, as long as blocks come: tell hears how
// many there are. Where none comes it is asked again, for an exchange between two nodes may
// hang, and given up when that has not helped.
func (p *pinning) add(ctx context.Context, root cid.Cid, name string, tell func(blocks, bytes uint64)) error {
	most := uint64(0)
	for stalls := 0; ; {
		came, err := p.tryAdd(ctx, root, name, func(blocks, bytes uint64) {
			if blocks > most { // what there was before is told of again
				tell(blocks, bytes)
			}
		})
		if err == nil {
			p.survey.made(root)
		}
		if !errors.Is(err, errStalled) || ctx.Err() != nil {
			return err
		}
		if stalls++; came > most {
			most, stalls = came, 1
		}
		if stalls >= p.config.StallLimit {
			return api.Errorf(api.CodeUnavailable, "%w for %s, %d came before: %s finds the rest nowhere", errStalled, root, most, p.name).Because(api.ReasonOfSilence(most))
		}
	}
}

// tryAdd asks the node once, and says how many blocks it had in the end.
func (p *pinning) tryAdd(parent context.Context, root cid.Cid, name string, tell func(blocks, bytes uint64)) (came uint64, err error) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	quiet := max(p.config.StallTimeout, leastQuiet)
	stall := time.AfterFunc(quiet, func() { cancel(errStalled) })
	defer stop(stall)
	type output struct {
		Pins            []string
		Progress, Bytes uint64
	}
	done := false
	err = each(ctx, &p.client, "pin/add", []string{root.String()}, options{"recursive": true, "name": name, "progress": true}, func(out output) error {
		done = done || len(out.Pins) > 0
		if out.Progress > came {
			came = out.Progress
			stall.Reset(quiet)
			tell(out.Progress, out.Bytes)
		}
		return nil
	})
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errStalled):
		return came, errStalled
	case err == nil && !done:
		err = api.Errorf(api.CodeUnavailable, "%s %w: its answer to 'pin/add' ended early", p.name, api.ErrNodeAway)
	}
	return came, err
}

func stop(timer *time.Timer) { timer.Stop() }

// remove lets go of a pin, if there is one.
func (p *pinning) remove(ctx context.Context, root cid.Cid) error {
	err := p.ask(ctx, "pin/rm", []string{root.String()}, nil, nil)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil
	}
	return err
}

var errUndefined = api.Errorf(api.CodeInvalid, "the CID of the pin is missing")

func key(pin api.Pin) string { return string(pin.Mode) + pin.Cid.KeyString() }

// keep pins what a pin of the cluster's asks for, and has the node fetch what it lacks.
func (p *pinning) keep(ctx context.Context, pin api.Pin, tell func(blocks, bytes uint64)) error {
	root, pinned, err := p.root(ctx, pin)
	if err != nil {
		return err
	}
	if root != pin.Cid.Cid {
		tell = without(root, tell)
	}
	if pinned && !p.road.cluster.Load() { // a cluster's pins stay while they are made again
		if over, unfit := beside(root); unfit == nil {
			return p.mend(ctx, pin, over, without(over, tell))
		}
	}
	return p.add(ctx, root, nameOurs, tell)
}

// mend has the node fetch what it lacks of a pin that it has. Kubo lets go of a pin that
// is to be made again until every block is there, and with it of all that it kept. So the
// pin stays as it is, and another root leads there for the time of the fetch.
func (p *pinning) mend(ctx context.Context, pin api.Pin, over cid.Cid, tell func(blocks, bytes uint64)) error {
	p.held.hold(over, time.Now()) // who is interrupted leaves it behind
	if err := p.add(ctx, over, api.NoteAdded, tell); err != nil {
		return err
	}
	root, pinned, err := p.root(ctx, pin) // a user may have removed or replaced it meanwhile
	if err == nil && !pinned {
		err = p.add(ctx, root, nameOurs, func(uint64, uint64) {})
	}
	if err != nil {
		return err
	}
	return p.remove(ctx, over)
}

// without leaves a root that lies in its own CID out of what is told: it counts as a
// block, and is none of the pin's.
func without(root cid.Cid, tell func(blocks, bytes uint64)) func(blocks, bytes uint64) {
	size := uint64(len(inlinecid.Block(root)))
	return func(blocks, bytes uint64) { tell(max(blocks, 1)-1, bytes-min(bytes, size)) }
}

// undo removes what Fetch has made for a pin that is refused then. One of the same CID in another
// mode was there before, and stays.
func (p *pinning) undo(ctx context.Context, pin api.Pin) error {
	p.mu.Lock()
	delete(p.fetched, key(pin))
	p.mu.Unlock()
	root, pinned, err := p.root(ctx, pin)
	if err != nil || !pinned {
		return err
	}
	return p.remove(ctx, root)
}

// Pin records pins as the cluster's. Most were made by Fetch.
func (p *pinning) Pin(ctx context.Context, pins []api.Pin) error {
	if len(pins) == 0 {
		return nil
	}
	if slices.ContainsFunc(pins, func(pin api.Pin) bool { return !pin.Cid.Defined() }) {
		return errUndefined
	}
	if slices.ContainsFunc(pins, func(pin api.Pin) bool { return pin.Mode.MaxDepth() > 0 }) {
		return lacking(contract.KeepLevels)
	}
	ctx, done, err := p.begin(ctx, "pin")
	if err != nil {
		return err
	}
	defer done()
	defer p.held.begin()()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, pin := range pins {
		group.Go(func() error {
			p.mu.Lock()
			made := p.fetched[key(pin)]
			delete(p.fetched, key(pin))
			p.mu.Unlock()
			if !made {
				if err := p.keep(ctx, pin, func(uint64, uint64) {}); err != nil {
					return fmt.Errorf("pin %s: %w", pin.Cid, ended(ctx, err))
				}
			}
			p.survey.note(pin.Cid.Cid)
			if !isDirect(pin) {
				return nil // a direct pin of before keeps no more than this one
			}
			return ended(ctx, p.drop(ctx, pin.Cid.Cid))
		})
	}
	return group.Wait()
}

// drop removes the recursive pins of ours that a CID has.
func (p *pinning) drop(ctx context.Context, c cid.Cid) error {
	names, err := p.names(ctx, []cid.Cid{c})
	if err == nil && names[c] == nameOurs {
		err = p.remove(ctx, c)
	}
	if err != nil {
		return err
	}
	if root, err := beside(c); err == nil {
		return p.remove(ctx, root)
	}
	return nil
}

// Unpin removes pins of the cluster's; what else is pinned is left alone, without error.
func (p *pinning) Unpin(ctx context.Context, cids []cid.Cid) error {
	if len(cids) == 0 {
		return nil
	}
	if slices.Contains(cids, cid.Undef) {
		return errUndefined
	}
	ctx, done, err := p.begin(ctx, "unpin")
	if err != nil {
		return err
	}
	defer done()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(atOnce)
	for _, c := range cids {
		group.Go(func() error {
			p.mu.Lock()
			delete(p.fetched, string(api.ModeRecursive)+c.KeyString())
			delete(p.fetched, string(api.ModeDirect)+c.KeyString())
			p.mu.Unlock()
			err := p.drop(ctx, c)
			if root, unfit := beside(alone(c)); err == nil && unfit == nil && c.Type() != cid.Raw {
				err = p.remove(ctx, root)
			}
			if err != nil {
				return fmt.Errorf("unpin %s: %w", c, ended(ctx, err))
			}
			return nil
		})
	}
	return group.Wait()
}
