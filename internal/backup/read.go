package backup

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
)

// maxProblems is how many bad lines are told of one by one.
const maxProblems = 20

// Rules say how lines become pins.
type Rules struct {
	// Now is the time at which pins must not have expired; zero: they may.
	Now time.Time
	// Whole turns what the incumbent cut into shards into ordinary pins of the
	// same root: its meta pins become pins, and the shards and their DAG, which
	// those cover, are left out. Without it such lines are refused.
	Whole bool
	// Part says that lines of the export were taken out or moved: that its end is
	// stated and missing is no fault then.
	Part bool
	// Skip is called with what is an object and cannot be a pin, as it came; nil:
	// such an entry is refused. What is no object is damage, and refused anyway.
	Skip func(text []byte) error
	// Change is called with each pin that was read; nil: nothing is changed.
	Change func(*api.Pin)
	// Memory is for a file that is read twice with the same rules: the second Read ends
	// with an error where it hands on another pin than the first. Nil: it is read once.
	Memory *Memory
}

// Summary tells what was read.
type Summary struct {
	Pins    uint64 // handed on
	Expired uint64 // left out, because their time was over
	Shards  uint64 // left out, because a pin of their root covers them
	Skipped uint64 // left out, because they cannot be pins; or they could be, with Rules.Skip
	// Warnings are what was read and not understood, once each.
	Warnings []string
}

// Entry is a pin of an export.
type Entry struct {
	Pin  api.Pin // none if it is Known
	Line int     // in which it begins, counted from 1
	Text []byte  // as it stands there
	// Known says that an earlier Read has checked it, and that Text stands in one line and
	// says all that there is to say of the pin.
	Known bool
	// Listed says that it comes from a list of CIDs, a table or Kubo, which do not have all
	// options of a pin as an export does. It is never Known.
	Listed bool
}

// Read calls each with the pins of an export, or of any other list that package pinlist
// reads. It reads to the end also when lines are bad, or when the export states its end and
// that is missing, and then returns an error with code invalid that names them, up to a
// limit. An error of each ends it at once. Memory is constant.
func Read(in io.Reader, rules Rules, each func(Entry) error) (Summary, error) {
	r := reader{rules: rules}
	if rules.Memory != nil && !rules.Memory.whole {
		rules.Memory.texts = nil // of a Read that failed
	}
	list := pinlist.NewReader(in, pinlist.Options{Part: rules.Part, Now: rules.Now})
	for e := range entries(list, rules.Memory) {
		r.line = e.line
		switch {
		case errors.Is(e.end, io.EOF):
			r.summary.Warnings = append(r.summary.Warnings, list.Warnings()...)
			err := r.refusal()
			if rules.Memory != nil && err == nil {
				rules.Memory.whole = true
			}
			return r.summary, err
		case e.end != nil:
			return r.summary, e.end
		case !errors.Is(e.err, pinlist.ErrIncomplete):
			r.values++
		}
		if e.err != nil {
			r.problem(e.err)
		} else if err := r.take(e, each); err != nil {
			return r.summary, err
		}
	}
	return r.summary, nil // not reached: the last entry ends it
}

// reader is the state of one Read.
type reader struct {
	rules    Rules
	line     int
	values   int
	summary  Summary
	problems []string
	bad      int
}

func (r *reader) problem(err error) {
	r.bad++
	if len(r.problems) < maxProblems {
		r.problems = append(r.problems, fmt.Sprintf("line %d: %v", r.line, err))
	}
}

func (r *reader) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	// The texts say no line, so there are few.
	if !slices.Contains(r.summary.Warnings, text) && len(r.summary.Warnings) < maxProblems {
		r.summary.Warnings = append(r.summary.Warnings, text)
	}
}

// refusal is what the problems come to.
func (r *reader) refusal() error {
	if r.bad == 0 {
		return nil
	}
	text := strings.Join(r.problems, "\n")
	if more := r.bad - len(r.problems); more > 0 {
		text += fmt.Sprintf("\nand %d more", more)
	}
	return api.Errorf(api.CodeInvalid, "%d of %d entries cannot be imported:\n%s", r.bad, r.values, text)
}

// take handles one line. The error is that of each, or of Skip.
func (r *reader) take(e *entry, each func(Entry) error) error {
	if e.known {
		r.summary.Pins++
		return each(Entry{Line: e.line, Text: e.text, Known: true})
	}
	if e.givenErr != nil {
		r.problem(fmt.Errorf("it is no JSON object: %w", e.givenErr))
		return nil
	}
	pin, err := r.decode(e)
	if err != nil {
		r.summary.Skipped++
		if r.rules.Skip != nil {
			return r.rules.Skip(e.text)
		}
		r.problem(err)
		return nil
	}
	switch {
	case pin.Type == api.TypeShard || pin.Type == api.TypeClusterDAG:
		r.summary.Shards++
		return nil
	case !r.rules.Now.IsZero() && pin.Expired(r.rules.Now):
		r.summary.Expired++
		return nil
	}
	pin.Type = api.TypeData
	if r.rules.Change != nil {
		r.rules.Change(&pin)
		if err := pin.Validate(); err != nil {
			r.problem(err)
			return nil
		}
	}
	if err := r.remember(e); err != nil {
		return err
	}
	r.summary.Pins++
	return each(Entry{Pin: pin, Line: e.line, Text: e.text, Listed: e.listed})
}

// remember notes an entry, or compares it with what was noted.
func (r *reader) remember(e *entry) error {
	// What was in shards becomes an ordinary pin, and its line says otherwise.
	memory, plain := r.rules.Memory, e.plain && e.pin.Type == api.TypeData && r.rules.Change == nil
	switch {
	case memory == nil:
	case !memory.whole:
		memory.note(e.number, e.text, plain)
	case !memory.has(e.number, e.text, plain):
		return fmt.Errorf("the file changed while it was read, or the disk reads it wrong: line %d is another", e.line)
	}
	return nil
}

// fields are those that a line may have besides options; further ones are passed
// over, with a warning, as those of a later version.
var fields = []string{"cid", "type", "allocations", "max_depth", "reference", "timestamp", "revision", pinlist.KeyExportBegins, pinlist.KeyExportEnds}

func knows(name string) bool {
	return slices.Contains(fields, name) || slices.ContainsFunc(api.Options, func(o *api.Option) bool { return o.Key == name })
}

// decode checks what was parsed.
func (r *reader) decode(e *entry) (api.Pin, error) {
	for name := range e.given {
		if !knows(name) {
			r.warn("the field %q is not known to this version and is left out", name)
		}
	}
	pin := e.pin
	if e.pinErr != nil {
		return pin, e.pinErr
	}
	if !pin.Cid.Defined() && e.given["path"] != nil {
		return pin, errors.New("it is a path, which an import cannot resolve; give the CID, or use 'cluster-ctl pin add --from'")
	}
	if !pin.Cid.Defined() {
		return pin, errors.New(`it has no "cid"`)
	}
	if err := pin.Validate(); err != nil {
		return pin, err
	}
	pin.Reference = nil // joined the parts of what was cut into shards
	r.deepen(&pin, e.given["max_depth"])
	switch pin.Type {
	case api.TypeData:
	case api.TypeMeta, api.TypeClusterDAG, api.TypeShard:
		if !r.rules.Whole {
			return pin, fmt.Errorf("%s is of type %s, a part of content that ipfs-cluster cut into shards, which is not offered here; with --unshard such content is kept whole on each of its peers", pin.Cid, pin.Type)
		}
		if pin.Type == api.TypeMeta {
			pin.Mode, pin.MaxDepth = api.ModeRecursive, api.ModeRecursive.MaxDepth()
		}
	default:
		return pin, fmt.Errorf("%s is of the type %q, which is none", pin.Cid, pin.Type)
	}
	return pin, nil
}

// deepen goes by the depth of an ordinary pin where that says more than its mode, as in
// exports of the incumbent.
func (r *reader) deepen(pin *api.Pin, given json.RawMessage) {
	var depth int
	if given == nil || json.Unmarshal(given, &depth) != nil || depth == 0 || depth == -1 || pin.Type != api.TypeData {
		return
	}
	mode, err := api.ModeOfDepth(depth)
	if err != nil {
		r.warn("pins with a max_depth below -1 or above %d are kept whole", api.MaxPinDepth)
		mode = api.ModeRecursive
	}
	pin.Mode, pin.MaxDepth = mode, mode.MaxDepth()
}
