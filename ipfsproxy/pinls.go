package ipfsproxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

var pinLsOptions = []option{
	{"type", "t", stringOpt}, {"quiet", "q", boolOpt}, {"name", "n", stringOpt}, {"stream", "s", boolOpt}, {"names", "", boolOpt},
}

// pinLsOutput is one pin in the output of pin/ls.
type pinLsOutput struct {
	Cid  string `json:",omitempty"`
	Name string `json:",omitempty"`
	Type string `json:",omitempty"`

	quiet bool
}

func (v pinLsOutput) text() string {
	switch {
	case v.quiet:
		return v.Cid + "\n"
	case v.Name == "":
		return v.Cid + " " + v.Type + "\n"
	}
	return v.Cid + " " + v.Type + " " + v.Name + "\n"
}

// pinLsQuery holds the options of pin/ls.
type pinLsQuery struct {
	kind  string // all, recursive, direct or indirect
	name  string // substring filter; "" matches all
	names bool
	quiet bool
	enc   cidEncoder
}

// pinLs lists the cluster's pins. Indirect pins are found by the holders of the recursive pins.
func (p *proxy) pinLs(ctx context.Context, c *call, a *response) error {
	l := pinLsQuery{kind: c.text("type"), name: c.text("name"), quiet: c.flag("quiet", false)}
	l.names = c.flag("names", false) || l.name != ""
	if err := checkPinName(l.name); err != nil {
		return err
	}
	switch l.kind {
	case "":
		l.kind = "all"
	case "all", "recursive", "direct", "indirect":
	default:
		return fmt.Errorf("invalid type '%s', must be one of {direct, indirect, recursive, all}", l.kind)
	}
	var err error
	if l.enc, err = c.cidEncoder(); err != nil {
		return err
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	keys := &keysWriter{resp: a}
	emit := keys.add
	if c.flag("stream", false) {
		emit = func(v pinLsOutput) error { return a.emit(v) }
	}
	if len(c.args) > 0 {
		err = p.listArgs(ctx, c.args, l, emit)
	} else {
		err = p.listAll(ctx, l, emit)
	}
	if err != nil || c.flag("stream", false) {
		return err
	}
	return keys.end()
}

// listAll emits every pin that matches l. It omits the pins of the peers' MFS trees, which Kubo
// does not list either.
func (p *proxy) listAll(ctx context.Context, l pinLsQuery, emit func(pinLsOutput) error) error {
	if l.kind == "indirect" {
		return p.listIndirect(ctx, l, emit)
	}
	for pin, err := range p.deps.Service.Allocations(ctx, api.PinFilter{Types: []api.PinType{api.TypeData}}) {
		if err != nil {
			return err
		}
		if !l.matchesType(pin) || pin.IsFiles() || !strings.Contains(pin.Name, l.name) {
			continue
		}
		if err := emit(l.output(pin)); err != nil {
			return err
		}
	}
	if l.kind == "all" {
		return p.listIndirect(ctx, l, emit)
	}
	return nil
}

// listIndirect emits the indirectly pinned blocks. They have no names, so a name filter matches none.
func (p *proxy) listIndirect(ctx context.Context, l pinLsQuery, emit func(pinLsOutput) error) error {
	if l.name != "" {
		return nil
	}
	for c, err := range p.deps.Service.Below(ctx) {
		if err != nil {
			return err
		}
		if err := emit(pinLsOutput{Cid: l.enc.encode(c.Cid), Type: "indirect", quiet: l.quiet}); err != nil {
			return err
		}
	}
	return nil
}

// indirectSearchTimeout bounds the search for an indirect pin if the client set no timeout. The
// search may have to walk every pin.
const indirectSearchTimeout = time.Minute

// listArgs emits the pins of the given paths. It fails if any of them is not pinned.
func (p *proxy) listArgs(ctx context.Context, args []string, l pinLsQuery, emit func(pinLsOutput) error) error {
	shown, indirect := make([]pinLsOutput, len(args)), []int{} // indirect: indexes of the args to search for
	var sought []api.Cid
	for i, arg := range args {
		c, err := p.resolve(ctx, arg)
		if err != nil {
			return err
		}
		pin, err := p.deps.Service.Allocation(ctx, c)
		pinned := err == nil
		switch {
		case err != nil && !errors.Is(err, api.ErrNotFound):
			return err
		case pinned && l.matchesType(pin):
			shown[i] = l.output(pin)
		case (l.kind == "all" || l.kind == "indirect") && !(pinned && kuboPinType(pin) == "recursive"):
			indirect, sought = append(indirect, i), append(sought, c)
		default:
			return notPinned(arg)
		}
	}
	roots, err := p.findRoots(ctx, sought)
	if err != nil {
		return err
	}
	for i, root := range roots {
		if !root.Defined() {
			return notPinned(args[indirect[i]])
		}
		shown[indirect[i]] = pinLsOutput{Cid: l.enc.encode(sought[i].Cid), Type: "indirect through " + l.enc.encode(root.Cid), quiet: l.quiet}
	}
	for _, one := range shown {
		if err := emit(one); err != nil {
			return err
		}
	}
	return nil
}

func notPinned(arg string) error { return fmt.Errorf("path '%s' is not pinned", arg) }

// findRoots returns the recursive pin that contains each block, within the client's timeout or
// indirectSearchTimeout.
func (p *proxy) findRoots(ctx context.Context, sought []api.Cid) ([]api.Cid, error) {
	if len(sought) == 0 {
		return nil, nil
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, indirectSearchTimeout,
			fmt.Errorf("search for an indirect pin timed out after %s; use 'ipfs --timeout=1h' to search longer", indirectSearchTimeout))
		defer cancel()
	}
	roots, err := p.deps.Service.Above(ctx, sought)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return roots, err
}

func (l pinLsQuery) matchesType(pin api.Pin) bool {
	return l.kind == "all" || l.kind == kuboPinType(pin)
}

// kuboPinType returns Kubo's type for a pin. Kubo has no depth-limited pins, and its clients assume
// that a recursive pin is complete, so such a pin is reported as direct and its other blocks as indirect.
func kuboPinType(pin api.Pin) string {
	if isRecursive(pin) {
		return "recursive"
	}
	return "direct"
}

// isRecursive reports whether a pin has unlimited depth.
func isRecursive(pin api.Pin) bool { return pin.Mode.MaxDepth() < 0 }

func (l pinLsQuery) output(pin api.Pin) pinLsOutput {
	out := pinLsOutput{Cid: l.enc.encode(pin.Cid.Cid), Type: kuboPinType(pin), quiet: l.quiet}
	if l.names {
		out.Name = pin.Name
	}
	return out
}

// keysWriter writes pins as one JSON object keyed by CID, incrementally, so that a long list is not
// held in memory.
type keysWriter struct {
	resp  *response
	count int
}

func (k *keysWriter) add(pin pinLsOutput) error {
	k.resp.begin(false)
	if k.resp.encoding != encodingJSON {
		return k.resp.encode(pin)
	}
	entry, err := json.Marshal(struct{ Type, Name string }{pin.Type, pin.Name})
	if err != nil {
		return err
	}
	before := `,`
	if k.count == 0 {
		before = `{"Keys":{`
	}
	k.count++
	return k.resp.writeFragment(fmt.Sprintf(`%s%q:%s`, before, pin.Cid, entry))
}

func (k *keysWriter) end() error {
	k.resp.begin(false)
	if k.resp.encoding != encodingJSON {
		return nil
	}
	end := "}}\n"
	if k.count == 0 {
		end = "{}\n"
	}
	return k.resp.writeFragment(end)
}
