package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/parse/pinlist"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
)

// maxProblems is the number of bad lines that are reported individually.
const maxProblems = 20

// Rules controls how Read turns entries into pins.
type Rules struct {
	// Now, if set, skips the pins that have expired at that time.
	Now time.Time
	// MinExpiry, if set, postpones every earlier expiry of a pin to that time.
	MinExpiry time.Time
	// Unshard converts IPFS Cluster's sharded content into ordinary pins: meta pins become recursive
	// pins, and the shard and cluster-DAG pins that they cover are skipped. Without it such entries are
	// rejected.
	Unshard bool
	// Part accepts a partial export: lines may be removed or reordered, and the end marker missing.
	Part bool
	// Skip, if not nil, receives the text of each JSON object that is not a valid pin, instead of it
	// being rejected. Text that is not a JSON object is always rejected.
	Skip func(text []byte) error
	// Change, if not nil, may modify each pin.
	Change func(*api.Pin)
	// Shard, if not nil, receives the shards of sharded pins. Read neither counts them nor treats them as pins.
	Shard func(Entry) error
	// Memory, if not nil, links two reads of one file with the same rules. The second read fails if an
	// entry differs from the first.
	Memory *Memory
}

func (r Rules) postpone(expiry *time.Time) {
	if !expiry.IsZero() && expiry.Before(r.MinExpiry) {
		*expiry = r.MinExpiry
	}
}

// Summary counts the entries that Read has seen.
type Summary struct {
	Pins    uint64 // pins and claims passed to the callback of Read
	Expired uint64 // skipped because they have expired
	Shards  uint64 // parts of IPFS Cluster's sharded content, skipped because the pin of their root covers them
	Skipped uint64 // entries that are not valid pins: passed to Rules.Skip, or else rejected
	Export  bool   // the file is an export or backup, not another list of pins
	// Closed are the settings that closed access to the exported clusters, as far as the input says.
	Closed managed.Closure
	// Warnings describes input that was ignored, without duplicates.
	Warnings []string
	// Tenants holds the namespaces, the records, and the tokens that have not expired.
	Tenants Tenants
}

// Entry is a pin or a claim read from the input. A line can have several claims.
type Entry struct {
	// Pin is the parsed pin, or zero if Known is set. Its Namespace is empty for the default namespace.
	Pin api.Pin
	// Claim is set if the entry is a claim record. Pin then has its options.
	Claim *api.Claim
	Line  int    // first line of the entry, counted from 1
	Text  []byte // the entry's JSON text
	// Known reports that an earlier Read validated the entry and that Text is a single line that fully
	// describes the pin.
	Known bool
	// Listed reports that the entry comes from a CID list, a table or Kubo, which lack some of the
	// options of an export. Such an entry is never Known.
	Listed bool
}

// Record returns the entry as a record with at most one claim. The entry must not be Known.
func (e Entry) Record() Record {
	if e.Claim == nil {
		return Record{Pin: e.Pin}
	}
	return Record{Pin: e.Pin, Claims: []api.Claim{*e.Claim}}
}

// Read calls each with the pins of an export, or of any other list that package pinlist reads, in
// constant memory. It continues past bad lines and a missing end marker, then returns an error with
// code invalid that lists up to maxProblems of them. An error from each ends it immediately.
func Read(in io.Reader, rules Rules, each func(Entry) error) (Summary, error) {
	r := reader{rules: rules, tenantLines: map[string]int{}}
	if rules.Memory != nil && !rules.Memory.complete {
		rules.Memory.sums = nil // discard the checksums of a failed Read
	}
	list := pinlist.NewReader(in, pinlist.Options{Part: rules.Part, Now: rules.Now})
	for e := range entries(list, rules.Memory) {
		r.line = e.line
		switch {
		case errors.Is(e.end, io.EOF):
			r.summary.Warnings = append(r.summary.Warnings, list.Warnings()...)
			err := r.problemsError()
			if rules.Memory != nil && err == nil {
				rules.Memory.complete = true
			}
			return r.summary, err
		case e.end != nil:
			return r.summary, e.end
		case !errors.Is(e.err, pinlist.ErrIncomplete):
			r.summary.Export = r.summary.Export || r.values == 0 && bytes.Contains(e.text, []byte(`"`+pinlist.KeyExportBegins+`"`))
			r.values++
			r.readHeader(e.fields[pinlist.KeyExportBegins])
		}
		if e.err != nil {
			r.problem(e.err)
		} else if err := r.handle(e, each); err != nil {
			return r.summary, err
		}
	}
	return r.summary, nil // unreachable: the last entry has end set
}

// reader is the state of one Read.
type reader struct {
	rules    Rules
	line     int
	values   int
	summary  Summary
	problems []string
	bad      int

	tenantLines map[string]int // line number of each namespace and token, to report duplicates
}

func (r *reader) readHeader(marker json.RawMessage) {
	var h header
	if !bytes.HasPrefix(marker, []byte("{")) {
		return
	}
	if err := json.Unmarshal(marker, &h); err != nil {
		r.problem(fmt.Errorf("invalid %q: %w", pinlist.KeyExportBegins, err))
	}
	for key, peers := range h.ClosedBy {
		r.closedBy(key, peers)
	}
}

// closedBy keeps the stricter of what concatenated exports say.
func (r *reader) closedBy(key string, peers managed.Peers) {
	if r.summary.Closed == nil {
		r.summary.Closed = managed.Closure{}
	}
	if peers != managed.SomePeers || r.summary.Closed[key] == managed.AllPeers {
		peers = managed.AllPeers
	}
	r.summary.Closed[key] = peers
}

func (r *reader) problem(err error) {
	r.bad++
	if len(r.problems) < maxProblems {
		r.problems = append(r.problems, fmt.Sprintf("line %d: %v", r.line, err))
	}
}

func (r *reader) warn(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	// Warnings have no line numbers, so there are few distinct ones.
	if !slices.Contains(r.summary.Warnings, text) && len(r.summary.Warnings) < maxProblems {
		r.summary.Warnings = append(r.summary.Warnings, text)
	}
}

// problemsError returns one error for all bad lines, or nil.
func (r *reader) problemsError() error {
	if r.bad == 0 {
		return nil
	}
	text := strings.Join(r.problems, "\n")
	if more := r.bad - len(r.problems); more > 0 {
		text += fmt.Sprintf("\nand %d more", more)
	}
	return api.Errorf(api.CodeInvalid, "%d of %d entries cannot be imported:\n%s", r.bad, r.values, text)
}

// handle processes one entry. It records bad entries as problems; an error ends the read.
func (r *reader) handle(e *entry, each func(Entry) error) error {
	if e.known {
		r.summary.Pins++
		return each(Entry{Line: e.line, Text: e.text, Known: true})
	}
	if e.objectErr != nil {
		r.problem(fmt.Errorf("not a JSON object: %w", e.objectErr))
		return nil
	}
	if e.pinErr == nil && !e.record.IsPin() {
		r.handleTenant(e.record)
		return nil
	}
	pin, claims, err := r.decodeLine(e)
	if err != nil {
		r.summary.Skipped++
		if r.rules.Skip != nil {
			return r.rules.Skip(e.text)
		}
		r.problem(err)
		return nil
	}
	if pin.IsShard() {
		return r.deliverShard(e, pin)
	}
	if pin.Type == api.TypeShard || pin.Type == api.TypeClusterDAG {
		r.summary.Shards++
		return nil
	}
	pin.Type = api.TypeData
	if len(claims) == 0 {
		return r.deliver(e, pin, nil, each)
	}
	for i := range claims {
		if err := r.deliver(e, claimPin(claims[i], pin), &claims[i], each); err != nil {
			return err
		}
	}
	return nil
}

// deliver applies the rules to a pin of an entry and passes it to each. claim may be nil.
func (r *reader) deliver(e *entry, pin api.Pin, claim *api.Claim, each func(Entry) error) error {
	if r.rules.postpone(&pin.ExpireAt); claim != nil {
		if r.rules.postpone(&claim.Options.ExpireAt); claim.Trashed != nil {
			r.rules.postpone(&claim.Trashed.ExpireAt)
		}
	}
	if !r.rules.Now.IsZero() && pin.Expired(r.rules.Now) {
		r.summary.Expired++
		return nil
	}
	if r.rules.Change != nil {
		r.rules.Change(&pin)
		if err := pin.Validate(); err != nil {
			r.problem(err)
			return nil
		}
		if claim != nil {
			claim.Options, claim.Inherited = pin.PinOptions, claim.Inherited.Still(claim.Options, pin.PinOptions)
		}
	}
	if err := r.checkMemory(e); err != nil {
		return err
	}
	r.summary.Pins++
	return each(Entry{Pin: pin, Claim: claim, Line: e.line, Text: e.text, Listed: e.listed})
}

// checkMemory stores an entry's checksum during the first read of a file, and fails during the
// second if the entry has changed.
func (r *reader) checkMemory(e *entry) error {
	// A sharded pin is converted, so its text no longer describes it.
	memory, plain := r.rules.Memory, e.plain && e.pin.Type == api.TypeData && r.rules.Change == nil && r.rules.MinExpiry.IsZero()
	switch {
	case memory == nil:
	case !memory.complete:
		memory.record(e.number, e.text, plain)
	case !memory.has(e.number, e.text, plain):
		return fmt.Errorf("the file changed during the import, or the disk is faulty: line %d differs from the first read", e.line)
	}
	return nil
}

// fields lists the known JSON fields other than pin options. Unknown fields, such as those of a
// later release, are ignored with a warning.
var fields = []string{"cid", "type", "allocations", "max_depth", "reference", "timestamp", "revision",
	"namespace", "claim", "sharding", "shard_of", "stripe", "sync_times", pinlist.KeyClaims, pinlist.KeyExportBegins, pinlist.KeyExportEnds}

func isKnownField(name string) bool {
	return slices.Contains(fields, name) || slices.ContainsFunc(api.Options, func(o *api.Option) bool { return o.Key == name })
}

// decodeLine validates a parsed entry and returns its pin and its claim records.
func (r *reader) decodeLine(e *entry) (api.Pin, []api.Claim, error) {
	pin, err := r.decode(e)
	if err != nil || e.plain {
		return pin, nil, err
	}
	if pin.Namespace = e.tenant.Namespace; pin.Namespace == api.DefaultNamespace {
		pin.Namespace = ""
	}
	claims, err := e.tenant.parseClaims(pin)
	if err == nil && len(claims) == 0 {
		err = e.tenant.SyncTimes.putBack("", &pin.PinOptions)
	}
	return pin, claims, err
}

// decode validates the fields of a pin.
func (r *reader) decode(e *entry) (api.Pin, error) {
	for name := range e.fields {
		if !isKnownField(name) && e.tenant.Type != pinlist.TypeNamespace && e.tenant.Type != pinlist.TypeToken && e.tenant.Type != pinlist.TypeRecord {
			if e.fields["type"] == nil && e.pin.Cid.Defined() { // it was not exported, so the field is no addition of a later release
				return e.pin, fmt.Errorf("the key %.100q is not known; remove it, or use 'cluster-ctl pin add --from', which reads more kinds of list", name)
			}
			r.warn("ignoring the field %q, which this release does not know", name)
		}
	}
	pin := e.pin
	if e.tenant.Type == pinlist.TypeClaim {
		pin.Type = api.TypeData
	}
	if e.pinErr != nil {
		return pin, e.pinErr
	}
	if !pin.Cid.Defined() && e.fields["path"] != nil {
		return pin, errors.New("an import cannot resolve a path; give the CID, or use 'cluster-ctl pin add --from'")
	}
	if !pin.Cid.Defined() {
		return pin, errors.New(`missing "cid" field`)
	}
	if err := pin.Validate(); err != nil {
		return pin, err
	}
	pin.Reference = nil // only links the parts of sharded content
	r.applyMaxDepth(&pin, e.fields["max_depth"])
	if err := checkSharding(e, &pin); err != nil || pin.IsShard() {
		return pin, err
	}
	switch pin.Type {
	case api.TypeData:
	case api.TypeMeta, api.TypeClusterDAG, api.TypeShard:
		if !r.rules.Unshard {
			return pin, fmt.Errorf("%s has type %s and is part of content that ipfs-cluster sharded, which is not supported; "+
				"use --unshard to pin the complete content on each of its peers", pin.Cid, pin.Type)
		}
		if pin.Type == api.TypeMeta {
			pin.Mode, pin.MaxDepth = api.ModeRecursive, api.ModeRecursive.MaxDepth()
		}
	default:
		return pin, fmt.Errorf("%s has the unknown type %q", pin.Cid, pin.Type)
	}
	return pin, nil
}

// applyMaxDepth sets the mode of an ordinary pin from a max_depth that the mode does not express,
// as in IPFS Cluster exports.
func (r *reader) applyMaxDepth(pin *api.Pin, given json.RawMessage) {
	var depth syntax.JSONInteger
	if given == nil || json.Unmarshal(given, &depth) != nil || depth == 0 || depth == -1 || pin.Type != api.TypeData {
		return
	}
	mode, err := api.ModeOfDepth(int(depth))
	if err != nil {
		r.warn("pins with a max_depth below -1 or above %d are imported as recursive pins", api.MaxPinDepth)
		mode = api.ModeRecursive
	}
	pin.Mode, pin.MaxDepth = mode, mode.MaxDepth()
}
