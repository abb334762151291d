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

var pinLsOptions = []option{{"type", "t", isString}, {"quiet", "q", isBool}, {"name", "n", isString}, {"stream", "s", isBool}, {"names", "", isBool}}

// listed is one pin of a stream of pins.
type listed struct {
	Cid  string `json:",omitempty"`
	Name string `json:",omitempty"`
	Type string `json:",omitempty"`

	quiet bool
}

func (v listed) text() string {
	switch {
	case v.quiet:
		return v.Cid + "\n"
	case v.Name == "":
		return v.Cid + " " + v.Type + "\n"
	}
	return v.Cid + " " + v.Type + " " + v.Name + "\n"
}

// listing is a request for pins.
type listing struct {
	kind  string // all, recursive, direct or indirect
	name  string // part of the names to show; "": all
	names bool
	quiet bool
	write writer
}

// pinLs lists the pins of the cluster, and what is pinned indirectly, through a pin
// above it, as the holders of the pins find it.
func (p *proxy) pinLs(ctx context.Context, c *call, a *answer) error {
	l := listing{kind: c.text("type"), name: c.text("name"), quiet: c.on("quiet", false)}
	l.names = c.on("names", false) || l.name != ""
	if len(l.name) > maxPinName {
		return fmt.Errorf("pin name is %d bytes (max %d bytes)", len(l.name), maxPinName)
	}
	switch l.kind {
	case "":
		l.kind = "all"
	case "all", "recursive", "direct", "indirect":
	default:
		return fmt.Errorf("invalid type '%s', must be one of {direct, indirect, recursive, all}", l.kind)
	}
	var err error
	if l.write, err = c.writer(); err != nil {
		return err
	}
	if err := p.catchUp(ctx); err != nil {
		return err
	}
	keys := &keyed{answer: a}
	emit := keys.add
	if c.on("stream", false) {
		emit = func(v listed) error { return a.add(v) }
	}
	if len(c.args) > 0 {
		err = p.listArgs(ctx, c.args, l, emit)
	} else {
		err = p.listAll(ctx, l, emit)
	}
	if err != nil || c.on("stream", false) {
		return err
	}
	return keys.end()
}

// listAll emits every pin that is asked for. Trees of files are kept by pins of
// their peers' own, which Kubo has none of.
func (p *proxy) listAll(ctx context.Context, l listing, emit func(listed) error) error {
	if l.kind == "indirect" {
		return p.listBelow(ctx, l, emit)
	}
	for pin, err := range p.deps.Service.Allocations(ctx, api.PinFilter{Types: []api.PinType{api.TypeData}}) {
		if err != nil {
			return err
		}
		if !l.wants(pin) || pin.IsFiles() || !strings.Contains(pin.Name, l.name) {
			continue
		}
		if err := emit(l.show(pin)); err != nil {
			return err
		}
	}
	if l.kind == "all" {
		return p.listBelow(ctx, l, emit)
	}
	return nil
}

// listBelow emits what is pinned through a pin above it. None of it has a name.
func (p *proxy) listBelow(ctx context.Context, l listing, emit func(listed) error) error {
	if l.name != "" {
		return nil
	}
	for c, err := range p.deps.Service.Below(ctx) {
		if err != nil {
			return err
		}
		if err := emit(listed{Cid: l.write.write(c.Cid), Type: "indirect", quiet: l.quiet}); err != nil {
			return err
		}
	}
	return nil
}

// searchTime is how long is looked for a block below pins where the client does not
// say: it may be in the last of a million.
const searchTime = time.Minute

// listArgs emits the pins of some CIDs, and fails at one that is not pinned.
func (p *proxy) listArgs(ctx context.Context, args []string, l listing, emit func(listed) error) error {
	shown, below := make([]listed, len(args)), []int{} // below: to be looked for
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
		case pinned && l.wants(pin):
			shown[i] = l.show(pin)
		case (l.kind == "all" || l.kind == "indirect") && !(pinned && modeOf(pin) == "recursive"):
			below, sought = append(below, i), append(sought, c)
		default:
			return notPinned(arg)
		}
	}
	through, err := p.above(ctx, sought)
	if err != nil {
		return err
	}
	for i, root := range through {
		if !root.Defined() {
			return notPinned(args[below[i]])
		}
		shown[below[i]] = listed{Cid: l.write.write(sought[i].Cid), Type: "indirect through " + l.write.write(root.Cid), quiet: l.quiet}
	}
	for _, one := range shown {
		if err := emit(one); err != nil {
			return err
		}
	}
	return nil
}

func notPinned(arg string) error { return fmt.Errorf("path '%s' is not pinned", arg) }

// above finds the pins above some blocks, within the client's time or searchTime.
func (p *proxy) above(ctx context.Context, sought []api.Cid) ([]api.Cid, error) {
	if len(sought) == 0 {
		return nil, nil
	}
	if _, bounded := ctx.Deadline(); !bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, searchTime,
			fmt.Errorf("not found below the pins that could be searched in %s; 'ipfs --timeout=1h' searches longer", searchTime))
		defer cancel()
	}
	through, err := p.deps.Service.Above(ctx, sought)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return through, err
}

func (l listing) wants(pin api.Pin) bool { return l.kind == "all" || l.kind == modeOf(pin) }

// modeOf is how Kubo calls a pin. It has no word for one of some levels: its clients take what
// is recursive for whole, so that is direct, and what is below its root indirect.
func modeOf(pin api.Pin) string {
	if isWhole(pin) {
		return "recursive"
	}
	return "direct"
}

// isWhole says whether a pin keeps all that is below its root.
func isWhole(pin api.Pin) bool { return pin.Mode.MaxDepth() < 0 }

func (l listing) show(pin api.Pin) listed {
	out := listed{Cid: l.write.write(pin.Cid.Cid), Type: modeOf(pin), quiet: l.quiet}
	if l.names {
		out.Name = pin.Name
	}
	return out
}

// keyed writes pins as one JSON object by CID, piece by piece, so that a long
// list takes no memory.
type keyed struct {
	answer *answer
	count  int
}

func (k *keyed) add(pin listed) error {
	k.answer.begin(false)
	if k.answer.encoding != asJSON {
		return k.answer.encode(pin)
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
	return k.answer.piece(fmt.Sprintf(`%s%q:%s`, before, pin.Cid, entry))
}

func (k *keyed) end() error {
	k.answer.begin(false)
	if k.answer.encoding != asJSON {
		return nil
	}
	end := "}}\n"
	if k.count == 0 {
		end = "{}\n"
	}
	return k.answer.piece(end)
}
