package ipfsproxy

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// maxPinName is how long Kubo lets a pin's name be, in bytes.
const maxPinName = 255

var fastProvide = []option{{"fast-provide-root", "", isBool}, {"fast-provide-dag", "", isBool}, {"fast-provide-wait", "", isBool}}

var pinAddOptions = append([]option{{"recursive", "r", isBool}, {"name", "n", isString}, {"progress", "", isBool}}, fastProvide...)

var pinRmOptions = []option{{"recursive", "r", isBool}}

var pinUpdateOptions = append([]option{{"unpin", "", isBool}}, fastProvide...)

// pinned is the answer of commands that pin or unpin.
type pinned struct {
	Pins []string
	line string // of text: "pinned %s recursively"
}

func (v pinned) text() string {
	var out strings.Builder
	for _, pin := range v.Pins {
		fmt.Fprintf(&out, v.line+"\n", pin)
	}
	return out.String()
}

// catchUp waits until this peer shows all that was acknowledged before, by any
// peer (INV-MINE): a client may have written through another, behind one load
// balancer.
func (p *proxy) catchUp(ctx context.Context) error {
	_, err := p.deps.Service.ReadAt(ctx, api.ReadPoint{Consistent: true})
	return err
}

// checkOnline refuses what would be asked of one peer's store alone: the peers
// that shall hold a pin fetch it.
func (c *call) checkOnline() error {
	if c.on("offline", false) {
		return unsupported("offline", "the peers that shall hold a pin fetch its blocks from others; 'ipfs --timeout' bounds how long that is waited for")
	}
	return nil
}

// pinAdd answers when the pins are committed and have enough complete copies.
func (p *proxy) pinAdd(ctx context.Context, c *call, a *answer) error {
	if err := c.checkOnline(); err != nil {
		return err
	}
	options, err := c.pinOptions(time.Now())
	if err != nil {
		return err
	}
	if len(options.Name) > maxPinName {
		return fmt.Errorf("pin name is %d bytes (max %d bytes)", len(options.Name), maxPinName)
	}
	write, err := c.writer()
	if err != nil {
		return err
	}
	out := pinned{line: "pinned %s recursively"}
	if !c.on("recursive", true) || c.text("type") == "direct" {
		// type is what clients of the incumbent know, recursive is Kubo's.
		options.Mode, out.line = api.ModeDirect, "pinned %s directly"
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	var changes []change
	for _, arg := range c.args {
		found, err := p.resolve(ctx, arg)
		if err != nil {
			return err
		}
		made, err := p.pin(ctx, found, options)
		if err != nil {
			return err
		}
		changes = append(changes, made)
		out.Pins = append(out.Pins, write.write(found.Cid))
	}
	if !c.on("progress", false) {
		if err := p.await(ctx, changes, true, nil); err != nil {
			return err
		}
		return a.once(out)
	}
	if err := p.await(ctx, changes, true, func(now fetched) error { return a.emit(now) }); err != nil {
		return err
	}
	return a.emit(out)
}

// pin proposes one pin. Kubo does not let a direct pin replace a recursive one,
// which would give up what is below it, nor an update end at what is pinned
// already, which would give up the old pin for nothing.
func (p *proxy) pin(ctx context.Context, c api.Cid, options api.PinOptions) (change, error) {
	before, err := p.deps.Service.Allocation(ctx, c)
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		return change{}, err
	}
	if err == nil && options.Mode == api.ModeDirect {
		if isWhole(before) {
			return change{}, fmt.Errorf("pin: %s already pinned recursively", c)
		}
		options.Mode = before.Mode // it may keep some levels, and has the one block anyway
	}
	if err == nil && options.PinUpdate.Defined() && isWhole(before) {
		return change{}, errors.New("'to' cid was already recursively pinned")
	}
	result, err := p.deps.Service.Pin(ctx, api.PinRequest{Cid: c, Options: options, Keep: true})
	return change{pin: result.Pin, before: before}, err
}

// errNotPinned is worded as Kubo's, because clients look at the text.
var errNotPinned = errors.New("not pinned or pinned indirectly")

func (p *proxy) pinRm(ctx context.Context, c *call, a *answer) error {
	write, err := c.writer()
	if err != nil {
		return err
	}
	if !c.on("recursive", true) {
		if err := p.catchUp(ctx); err != nil {
			return err
		}
	}
	out := pinned{line: "unpinned %s"}
	for _, arg := range c.args {
		found, err := p.resolve(ctx, arg)
		if err != nil {
			return err
		}
		if !c.on("recursive", true) {
			pin, err := p.deps.Service.Allocation(ctx, found)
			if err == nil && isWhole(pin) {
				return fmt.Errorf("%s is pinned recursively", found)
			}
		}
		_, err = p.deps.Service.Unpin(ctx, api.UnpinRequest{Cid: found})
		if errors.Is(err, api.ErrNotFound) {
			return errNotPinned
		}
		if err != nil {
			return err
		}
		out.Pins = append(out.Pins, write.write(found.Cid))
	}
	return a.once(out)
}

type updated struct{ Pins []string }

func (v updated) text() string { return fmt.Sprintf("updated %s to %s\n", v.Pins[0], v.Pins[1]) }

func (p *proxy) pinUpdate(ctx context.Context, c *call, a *answer) error {
	if err := c.checkOnline(); err != nil {
		return err
	}
	write, err := c.writer()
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
	if errors.Is(err, api.ErrNotFound) || err == nil && !isWhole(pin) {
		return errors.New("'from' cid was not recursively pinned already")
	}
	if err != nil {
		return err
	}
	if !from.Equals(to.Cid) {
		if err := p.replace(ctx, pin, to, c.on("unpin", true)); err != nil {
			return err
		}
	}
	return a.once(updated{Pins: []string{write.write(from.Cid), write.write(to.Cid)}})
}

// safeWait is how long the client of an update waits, once there is a copy of the new
// pin, for as many as the old one has. Then the old one goes later.
const safeWait = 10 * time.Second

// replace pins to with the options of old, and lets go of old when that is to be. Until
// the new one is there, the old one is all that there is.
func (p *proxy) replace(ctx context.Context, old api.Pin, to api.Cid, unpin bool) error {
	if old.Protect && unpin { // before anything is changed
		return api.Errorf(api.CodeProtected, "%s is protected and cannot be unpinned through this API; with unpin=false it stays beside the new pin", old.Cid)
	}
	made, err := p.pin(ctx, to, api.PinOptions{PinUpdate: old.Cid})
	if err != nil {
		return err
	}
	if !unpin {
		return p.await(ctx, []change{made}, true, nil)
	}
	old = p.deps.Replacements.Begin(ctx, old, to)
	if err := p.await(ctx, []change{made}, true, nil); err != nil {
		p.deps.Replacements.Cancel(ctx, old)
		return err
	}
	patience := safeWait
	if p.quick {
		patience = 0
	}
	if stays := p.deps.Replacements.Finish(ctx, old, to, patience); stays != "" {
		p.deps.Logger.Info("an update has not unpinned yet", "old", old.Cid, "new", to, "reason", stays)
	}
	return nil
}
