package ipfsproxy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	httproute "github.com/holdfast-ipfs/holdfast/internal/http/httpx/route"
	"github.com/holdfast-ipfs/holdfast/internal/optional"
	"github.com/holdfast-ipfs/holdfast/internal/replica/replace"
)

// maxPinName is Kubo's limit on a pin name, in bytes.
const maxPinName = 255

func checkPinName(name string) error {
	if len(name) > maxPinName {
		return fmt.Errorf("pin name is %d bytes (max %d bytes)", len(name), maxPinName)
	}
	return nil
}

var (
	fastProvide      = []option{{"fast-provide-root", "", boolOpt}, {"fast-provide-dag", "", boolOpt}, {"fast-provide-wait", "", boolOpt}}
	pinAddOptions    = append([]option{{"recursive", "r", boolOpt}, {"name", "n", stringOpt}, {"progress", "", boolOpt}}, fastProvide...)
	pinRmOptions     = []option{{"recursive", "r", boolOpt}}
	pinUpdateOptions = append([]option{{"unpin", "", boolOpt}}, fastProvide...)
)

// pinOutput is the output of pin/add and pin/rm.
type pinOutput struct {
	Pins []string
	line string // text format for one pin, such as "pinned %s recursively"
}

func (v pinOutput) text() string {
	var out strings.Builder
	for _, pin := range v.Pins {
		fmt.Fprintf(&out, v.line+"\n", pin)
	}
	return out.String()
}

// catchUp waits until this peer has applied every write that any peer has acknowledged (INV-MINE).
// A client behind a load balancer may have written through another peer.
func (p *proxy) catchUp(ctx context.Context) error {
	_, err := p.deps.Service.ReadAt(ctx, api.ReadPoint{Consistent: true})
	return err
}

// checkOnline rejects the offline option, because the allocated peers must fetch the blocks.
func (c *call) checkOnline() error {
	if c.flag("offline", false) {
		return unsupported("offline", "the allocated peers fetch a pin's blocks over the network; use 'ipfs --timeout' to limit the wait")
	}
	return nil
}

// pinAdd responds once the pins are committed and have enough complete copies.
func (p *proxy) pinAdd(ctx context.Context, c *call, a *response) error {
	if err := c.checkOnline(); err != nil {
		return err
	}
	options, err := c.pinOptions(p.deps.Wall())
	if err != nil {
		return err
	}
	if err := checkPinName(options.Name); err != nil {
		return err
	}
	enc, err := c.cidEncoder()
	if err != nil {
		return err
	}
	out := pinOutput{line: "pinned %s recursively"}
	if !c.flag("recursive", true) || c.text("type") == "direct" {
		// "recursive" is Kubo's option, "type" is IPFS Cluster's.
		options.Mode, out.line = api.ModeDirect, "pinned %s directly"
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	var changes []pinChange
	for _, arg := range c.args {
		found, err := p.resolve(ctx, arg)
		if err != nil {
			return err
		}
		change, err := p.pin(ctx, found, options)
		if err != nil {
			return err
		}
		httproute.Warn(a.w.Header(), change.warning)
		changes = append(changes, change)
		out.Pins = append(out.Pins, enc.encode(found.Cid))
	}
	if !c.flag("progress", false) {
		if err := p.await(ctx, changes, true, nil); err != nil {
			return err
		}
		return a.emitOnce(out)
	}
	if err := p.await(ctx, changes, true, func(now pinProgress) error { return a.emit(now) }); err != nil {
		return err
	}
	return a.emit(out)
}

// pin submits one pin to the cluster. Like Kubo, it refuses to replace a recursive pin with a
// direct one, which would release its blocks, or to update to a CID that is already pinned
// recursively.
func (p *proxy) pin(ctx context.Context, c api.Cid, options api.PinOptions) (pinChange, error) {
	before, err := p.deps.Service.Allocation(ctx, c)
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		return pinChange{}, err
	}
	if err == nil && options.Mode == api.ModeDirect {
		if isRecursive(before) {
			return pinChange{}, fmt.Errorf("pin: %s already pinned recursively", c)
		}
		options.Mode = before.Mode // keep an existing depth limit, which covers the root too
	}
	if err == nil && options.PinUpdate.Defined() && isRecursive(before) {
		return pinChange{}, errors.New("'to' cid was already recursively pinned")
	}
	result, err := p.deps.Service.Pin(ctx, api.PinRequest{Cid: c, Options: options, Keep: true})
	return pinChange{pin: result.Pin, before: before, warning: result.Warning}, err
}

// errNotPinned has Kubo's text, which clients match.
var errNotPinned = errors.New("not pinned or pinned indirectly")

func (p *proxy) pinRm(ctx context.Context, c *call, a *response) error {
	enc, err := c.cidEncoder()
	if err != nil {
		return err
	}
	if !c.flag("recursive", true) {
		if err := p.catchUp(ctx); err != nil {
			return err
		}
	}
	out := pinOutput{line: "unpinned %s"}
	for _, arg := range c.args {
		found, err := p.resolve(ctx, arg)
		if err != nil {
			return err
		}
		if !c.flag("recursive", true) {
			pin, err := p.deps.Service.Allocation(ctx, found)
			if err == nil && isRecursive(pin) {
				return fmt.Errorf("%s is pinned recursively", found)
			}
		}
		claim := api.RequestKey(arg)
		result, err := p.deps.Service.Unpin(ctx, api.UnpinRequest{Cid: found, Claim: claim, AnyProtects: claim != nil})
		if errors.Is(err, api.ErrNotFound) {
			return errNotPinned
		}
		if err != nil {
			return err
		}
		httproute.Warn(a.w.Header(), result.Warning)
		out.Pins = append(out.Pins, enc.encode(found.Cid))
	}
	return a.emitOnce(out)
}

type pinUpdateOutput struct{ Pins []string }

func (v pinUpdateOutput) text() string {
	return fmt.Sprintf("updated %s to %s\n", v.Pins[0], v.Pins[1])
}

func (p *proxy) pinUpdate(ctx context.Context, c *call, a *response) error {
	if err := c.checkOnline(); err != nil {
		return err
	}
	enc, err := c.cidEncoder()
	if err != nil {
		return err
	}
	from, err := p.resolve(ctx, c.args[0])
	if err != nil {
		return err
	}
	to, err := p.resolve(ctx, c.args[1])
	if err != nil {
		return err
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	pin, err := p.deps.Service.Allocation(ctx, from)
	if errors.Is(err, api.ErrNotFound) || err == nil && !isRecursive(pin) {
		return errors.New("'from' cid was not recursively pinned already")
	}
	if err != nil {
		return err
	}
	if !from.Equals(to.Cid) {
		if err := p.replace(ctx, a, pin, api.RequestKey(c.args[0]), to, c.flag("unpin", true)); err != nil {
			return err
		}
	}
	return a.emitOnce(pinUpdateOutput{Pins: []string{enc.encode(from.Cid), enc.encode(to.Cid)}})
}

// replaceTimeout is how long pin/update waits, after the first copy of the new pin, for as many
// copies as the old pin has. After that the old pin is removed in the background.
const replaceTimeout = 10 * time.Second

// replace pins the CID to with the options of the pin old and, if unpin is set, removes old once
// the new pin is stored. With claim, it removes only that request for old.
func (p *proxy) replace(ctx context.Context, a *response, old api.Pin, claim *string, to api.Cid, unpin bool) error {
	named := p.protectedOnlyByNames(ctx, old)
	if old.Protect && unpin && !named { // checked before anything changes
		return api.Errorf(api.CodeProtected, "%s is protected and cannot be unpinned through this API; use unpin=false to keep both pins", old.Cid)
	}
	change, err := p.pin(ctx, to, api.PinOptions{PinUpdate: old.Cid})
	if err != nil {
		return err
	}
	a.warn(change.warning)
	if !unpin {
		return p.await(ctx, []pinChange{change}, true, nil)
	}
	timeout := replaceTimeout
	if p.quickPins || named { // a name keeps the old CID listed
		timeout = 0
	}
	if claim != nil || old.Claimed || change.pin.Claimed || api.CallerOf(ctx).In() != api.DefaultNamespace {
		return p.replaceClaims(ctx, old, claim, change, timeout)
	}
	if old, err = p.beginUpdate(ctx, old, change); err != nil {
		return err
	}
	if reason := p.deps.Replacements.Finish(ctx, old, to, timeout); reason != "" {
		p.deps.Logger.Info("pin update: old pin not removed yet", "old", old.Cid, "new", to, "reason", reason)
	}
	return nil
}

// protectedOnlyByNames reports whether the caller has pinned the target of an IPNS name itself, without protection.
func (p *proxy) protectedOnlyByNames(ctx context.Context, pin api.Pin) bool {
	reader, ok := p.deps.Service.(optional.ClaimReader)
	if !ok || !pin.Protect || !pin.Claimed {
		return false
	}
	own, _ := reader.ClaimsOn(ctx, pin.Cid) // after an error, the pin counts as protected
	own = slices.DeleteFunc(own, func(claim api.Claim) bool { return claim.ID.IsName() })
	return len(own) > 0 && !slices.ContainsFunc(own, func(claim api.Claim) bool { return claim.Options.Protect })
}

// beginUpdate marks old as being replaced, waits for the new pin, and returns the result of Replacements.Begin. The
// leader may remove a marked pin at any time, so a change that a failed wait would undo is awaited first.
func (p *proxy) beginUpdate(ctx context.Context, old api.Pin, next pinChange) (api.Pin, error) {
	if next.deepens() {
		if err := p.await(ctx, []pinChange{next}, true, nil); err != nil {
			return old, err
		}
		return p.deps.Replacements.Begin(ctx, old, next.pin.Cid), nil
	}
	old = p.deps.Replacements.Begin(ctx, old, next.pin.Cid)
	err := p.await(ctx, []pinChange{next}, true, nil)
	if err != nil {
		p.deps.Replacements.Cancel(ctx, old)
	}
	return old, err
}

// replaceClaims finishes 'pin update' for pins stored per namespace (api.Claim): the leader removes
// the caller's old pin once the new one is complete. It waits up to timeout for that, because
// clients expect the old pin to be gone.
func (p *proxy) replaceClaims(ctx context.Context, before api.Pin, claim *string, next pinChange, timeout time.Duration) error {
	if err := p.await(ctx, []pinChange{next}, true, nil); err != nil {
		return err
	}
	old := before.Cid
	if now, err := p.deps.Service.Allocation(ctx, old); err == nil && !now.LastRequested().Equal(before.LastRequested()) {
		return nil // the old CID was pinned again while the new one was fetched, so it stays
	}
	result, err := replace.Record(ctx, p.deps.Service, api.UnpinRequest{Cid: old, Claim: claim, After: &api.ClaimID{Cid: next.pin.Cid}})
	if err != nil && (claim != nil || !errors.Is(err, api.ErrNotFound)) {
		return fmt.Errorf("%s is pinned, but %s could not be unpinned: %w", next.pin.Cid, old, err)
	}
	if claim != nil && result.Warning != "" { // other requests keep the old CID
		return nil
	}
	replace.AwaitRemoval(ctx, p.deps.Service.Allocation, timeout, old)
	return nil
}
