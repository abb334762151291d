package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ipfs/go-cid"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/node/contract"
	"github.com/holdfast-ipfs/holdfast/node/internal/inlinecid"
)

const (
	// maxConcurrent limits concurrent requests for pins or blocks.
	maxConcurrent = 16
	// pinsPerRequest limits the CIDs of one pin/ls request, which are sent in its URL.
	pinsPerRequest = 100
)

// A recursive cluster pin is a recursive pin in the node named clusterPinName. If a user has pinned
// the same CID, that pin is left alone and the cluster pins a wrapper instead: an identity CID that
// links to the CID. Direct pins always use a wrapper, which links to the block under the raw codec
// so that its links are not followed.

// wrapperOf returns the wrapper of c: an identity CID whose only link is c. Pinning it keeps c too.
func wrapperOf(c cid.Cid) (cid.Cid, error) {
	root, err := inlinecid.Root(c)
	if err != nil {
		return cid.Undef, api.Errorf(api.CodeInvalid, "%s cannot be pinned in an external IPFS node: %w", c, err)
	}
	return root, nil
}

// asRaw returns the CID of the same block under the raw codec, which has no links.
func asRaw(c cid.Cid) cid.Cid { return cid.NewCidV1(cid.Raw, c.Hash()) }

// isDirect reports whether pin is direct and its block can have links. A direct pin of a raw block
// counts as recursive.
func isDirect(pin api.Pin) bool { return pin.Mode == api.ModeDirect && pin.Cid.Type() != cid.Raw }

// rootFor returns the CID that the node must pin for a cluster pin, its own or a wrapper, and
// whether it is pinned.
func (n *Node) rootFor(ctx context.Context, pin api.Pin) (root cid.Cid, pinned bool, err error) {
	c := pin.Cid.Cid
	if isDirect(pin) {
		c = asRaw(c)
	} else {
		names, err := n.pinNames(ctx, []cid.Cid{c})
		if err != nil {
			return cid.Undef, false, err
		}
		name, taken := names[c]
		if name == clusterPinName {
			return c, true, nil
		}
		if !taken {
			taken, err = n.pinnedDirectly(ctx, c)
		}
		if err != nil || !taken {
			return c, false, err
		}
	}
	if root, err = wrapperOf(c); err != nil {
		return cid.Undef, false, err
	}
	names, err := n.pinNames(ctx, []cid.Cid{root})
	_, pinned = names[root]
	return root, pinned, err
}

// pinNames returns the names of those cids that are pinned recursively.
func (c *client) pinNames(ctx context.Context, cids []cid.Cid) (map[cid.Cid]string, error) {
	out := make(map[cid.Cid]string, len(cids))
	for len(cids) > 0 {
		part := cids[:min(len(cids), pinsPerRequest)]
		args, at := make([]string, len(part)), make(map[string]int, len(part))
		for i, one := range part {
			args[i] = one.String()
			at[args[i]] = i
		}
		var found struct {
			Keys map[string]struct{ Name string }
		}
		err := c.quickCall(ctx, "pin/ls", args, options{"type": "recursive", "names": true}, &found)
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
			one, err := c.listedCid(text)
			if err != nil {
				return nil, err
			}
			out[one] = pin.Name
		}
		cids = cids[len(part):]
	}
	return out, nil
}

// notPinned reports whether err means that a CID is not pinned, and returns that CID.
func notPinned(err error) (which string, is bool) {
	if api.CodeOf(err) != api.CodeNotFound {
		return "", false
	}
	_, rest, found := strings.Cut(err.Error(), "path '")
	which, rest, closed := strings.Cut(rest, "'")
	return strings.TrimPrefix(which, "/ipfs/"), found && closed && strings.HasPrefix(rest, " is not pinned")
}

var errStalled = errors.New("no block received")

// minStallTimeout is the lower bound of the stall timeout. Kubo reports progress twice a second.
const minStallTimeout = 1500 * time.Millisecond

// pinAdd pins root, which makes the node fetch the missing blocks, and passes the totals to
// progress. A Bitswap exchange can hang, so a stalled request is restarted, up to StallLimit times
// without progress.
func (n *Node) pinAdd(ctx context.Context, root cid.Cid, name string, progress func(blocks, bytes uint64)) error {
	reached := uint64(0)
	for stalls := 0; ; {
		received, err := n.tryPinAdd(ctx, root, name, func(blocks, bytes uint64) {
			if blocks > reached { // a restarted request counts earlier blocks again
				progress(blocks, bytes)
			}
		})
		if err == nil {
			n.pinAudit.markComplete(root)
		}
		if !errors.Is(err, errStalled) || ctx.Err() != nil {
			return err
		}
		if stalls++; received > reached {
			reached, stalls = received, 1
		}
		if stalls >= n.config.StallLimit {
			return api.Errorf(api.CodeUnavailable, "%w for %s after %d blocks: %s cannot find the rest", errStalled, root, reached,
				n.name).Because(api.ReasonOfSilence(reached))
		}
	}
}

// tryPinAdd makes one pin/add request and returns the number of blocks that it reached.
func (n *Node) tryPinAdd(parent context.Context, root cid.Cid, name string, progress func(blocks, bytes uint64)) (received uint64, err error) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	timeout := max(n.config.StallTimeout, minStallTimeout)
	stall := time.AfterFunc(timeout, func() { cancel(errStalled) })
	defer stall.Stop()
	type output struct {
		Pins            []string
		Progress, Bytes uint64
	}
	done := false
	opts := options{"recursive": true, "name": name, "progress": true}
	err = stream(ctx, &n.client, "pin/add", []string{root.String()}, opts, func(out output) error {
		done = done || len(out.Pins) > 0
		if out.Progress > received {
			received = out.Progress
			stall.Reset(timeout)
			progress(out.Progress, out.Bytes)
		}
		return nil
	})
	switch {
	case err != nil && errors.Is(context.Cause(ctx), errStalled):
		return received, errStalled
	case err == nil && !done:
		err = api.Errorf(api.CodeUnavailable, "%s %w: its response to 'pin/add' ended early", n.name, api.ErrNodeAway)
	}
	return received, err
}

var errUndefined = api.Errorf(api.CodeInvalid, "the pin has no CID")

func pinKey(pin api.Pin) string { return string(pin.Mode) + pin.Cid.KeyString() }

// ensurePinned makes the node pin a cluster pin and fetch its missing blocks.
func (n *Node) ensurePinned(ctx context.Context, pin api.Pin, progress func(blocks, bytes uint64)) error {
	root, pinned, err := n.rootFor(ctx, pin)
	if err != nil {
		return err
	}
	if root != pin.Cid.Cid {
		progress = excludeWrapper(root, progress)
	}
	if pinned && !n.transport.cluster.Load() { // Kubo would drop the pin while pinning it again, so use repair; a cluster would not
		if wrapper, wrapErr := wrapperOf(root); wrapErr == nil {
			return n.repair(ctx, pin, wrapper, excludeWrapper(wrapper, progress))
		}
	}
	return n.pinAdd(ctx, root, clusterPinName, progress)
}

// repair makes the node fetch the missing blocks of an existing pin. When a CID is pinned again,
// Kubo drops its pin until every block is present, which exposes the rest to GC. So repair leaves
// the pin alone and fetches through a temporary wrapper.
func (n *Node) repair(ctx context.Context, pin api.Pin, wrapper cid.Cid, progress func(blocks, bytes uint64)) error {
	n.temp.track(wrapper, time.Now()) // removed later if the repair is interrupted
	if err := n.pinAdd(ctx, wrapper, api.NoteAdded, progress); err != nil {
		return err
	}
	root, pinned, err := n.rootFor(ctx, pin) // a user may have removed or replaced the pin meanwhile
	if err == nil && !pinned {
		err = n.pinAdd(ctx, root, clusterPinName, func(uint64, uint64) {})
	}
	if err != nil {
		return err
	}
	return n.pinRemove(ctx, wrapper)
}

// excludeWrapper subtracts the wrapper root, which Kubo counts as a block, from the progress.
func excludeWrapper(root cid.Cid, progress func(blocks, bytes uint64)) func(blocks, bytes uint64) {
	size := uint64(len(inlinecid.Block(root)))
	return func(blocks, bytes uint64) { progress(max(blocks, 1)-1, bytes-min(bytes, size)) }
}

// undoFetch removes the pin that Fetch made for a pin that is then rejected. An earlier pin of the
// CID in another mode stays.
func (n *Node) undoFetch(ctx context.Context, pin api.Pin) error {
	n.fetchedMu.Lock()
	delete(n.fetched, pinKey(pin))
	n.fetchedMu.Unlock()
	root, pinned, err := n.rootFor(ctx, pin)
	if err != nil || !pinned {
		return err
	}
	return n.pinRemove(ctx, root)
}

// Pin makes the node hold pins for the cluster. Fetch has usually pinned them already.
func (n *Node) Pin(ctx context.Context, pins []api.Pin) error {
	if len(pins) == 0 {
		return nil
	}
	if slices.ContainsFunc(pins, func(pin api.Pin) bool { return !pin.Cid.Defined() }) {
		return errUndefined
	}
	if slices.ContainsFunc(pins, func(pin api.Pin) bool { return pin.Mode.MaxDepth() > 0 }) {
		return unsupported(contract.KeepLevels)
	}
	ctx, done, err := n.begin(ctx, "pin")
	if err != nil {
		return err
	}
	defer done()
	defer n.temp.begin()()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for _, pin := range pins {
		group.Go(func() error {
			n.fetchedMu.Lock()
			made := n.fetched[pinKey(pin)]
			delete(n.fetched, pinKey(pin))
			n.fetchedMu.Unlock()
			if !made {
				if err := n.ensurePinned(ctx, pin, func(uint64, uint64) {}); err != nil {
					return fmt.Errorf("pin %s: %w", pin.Cid, withCause(ctx, err))
				}
			}
			n.pinAudit.track(pin.Cid.Cid)
			if !isDirect(pin) {
				return nil // an earlier direct pin of the CID can stay: the recursive pin covers its block
			}
			return withCause(ctx, n.unpinRecursive(ctx, pin.Cid.Cid))
		})
	}
	return group.Wait()
}

// unpinRecursive removes the cluster's recursive pins of c.
func (n *Node) unpinRecursive(ctx context.Context, c cid.Cid) error {
	names, err := n.pinNames(ctx, []cid.Cid{c})
	if err == nil && names[c] == clusterPinName {
		err = n.pinRemove(ctx, c)
	}
	if err != nil {
		return err
	}
	if root, err := wrapperOf(c); err == nil {
		return n.pinRemove(ctx, root)
	}
	return nil
}

// Unpin removes the cluster's pins of cids. It ignores user pins and CIDs that are not pinned.
func (n *Node) Unpin(ctx context.Context, cids []cid.Cid) error {
	if len(cids) == 0 {
		return nil
	}
	if slices.Contains(cids, cid.Undef) {
		return errUndefined
	}
	ctx, done, err := n.begin(ctx, "unpin")
	if err != nil {
		return err
	}
	defer done()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrent)
	for _, c := range cids {
		group.Go(func() error {
			n.fetchedMu.Lock()
			delete(n.fetched, string(api.ModeRecursive)+c.KeyString())
			delete(n.fetched, string(api.ModeDirect)+c.KeyString())
			n.fetchedMu.Unlock()
			err := n.unpinRecursive(ctx, c)
			if root, wrapErr := wrapperOf(asRaw(c)); err == nil && wrapErr == nil && c.Type() != cid.Raw {
				err = n.pinRemove(ctx, root)
			}
			if err != nil {
				return fmt.Errorf("unpin %s: %w", c, withCause(ctx, err))
			}
			return nil
		})
	}
	return group.Wait()
}

func (c *client) pinnedDirectly(ctx context.Context, id cid.Cid) (bool, error) {
	err := c.quickCall(ctx, "pin/ls", []string{id.String()}, options{"type": "direct"}, nil)
	if _, is := notPinned(err); is {
		return false, nil
	}
	return err == nil, err
}

func (c *client) pinRemove(ctx context.Context, root cid.Cid) error {
	err := c.quickCall(ctx, "pin/rm", []string{root.String()}, nil, nil)
	if api.CodeOf(err) == api.CodeNotFound {
		return nil
	}
	return err
}
