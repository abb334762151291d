package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
	"github.com/holdfast-ipfs/holdfast/state"
)

// Options controls an import.
type Options struct {
	Rules backup.Rules
	// Into, if set, is the only namespace to import into. From is the namespace of the file whose pins go there.
	From, Into    string
	Replace       bool // remove what the file lacks from the namespaces that it covers
	RestoreTokens bool // add tokens that may have been revoked
	SkipTokens    bool
	AllowOpen     bool // import into a cluster that is more open than the saved one
	Choices
	Kinds records.Restorers // check the file's records
	Log   io.Writer         // receives notes and counts for the user
	// Progress, if not nil, receives the number of pins imported so far.
	Progress func(n uint64, last bool)

	// The remaining fields are for the restore of a content backup. Only and Visit need Rules.Memory to be nil.

	// Snapshot makes the messages speak of a snapshot and a restore.
	Snapshot bool
	// Written is a time before which the input was not written. Check raises it to the newest time in the input.
	Written time.Time
	// BatchPins, if not 0, is the number of pins in a batch.
	BatchPins int
	// Trusted says that the input is an unchanged export. It is not searched for duplicates, which takes
	// memory for each pin, and cannot be combined with Replace.
	Trusted bool
	// Only, if not nil, selects pins. Of the rest of the input, only the deny rules
	// and the namespaces that they lack are imported.
	// The pins of follows, names, syncs and published pinsets become ordinary pins.
	Only func(api.Cid) bool
	// Visit, if not nil, receives each selected pin during Check.
	Visit func(api.Pin)
	// Secrets are the names and webhooks that the caller stores, unless the plan Omits them.
	Secrets []state.Record
	// NonePinned says that the cluster has none of the selected pins, so their options need no comparison.
	NonePinned bool
	// Drill leaves out the publications.
	Drill bool
	// ImportPresent, if not nil, replaces Pinset.Import for claims that the input does not have.
	ImportPresent func(context.Context, *Lines) (ImportResult, error)
	// DenyFirst stores the deny rules and offline sites before the pins, whose content would otherwise be served meanwhile.
	DenyFirst bool
	// AfterPins, if not nil, runs before the records are stored.
	AfterPins func(context.Context) error
}

// Importer is one import. Call Check or CheckAndSkip, then Plan, then Apply.
type Importer struct {
	Options
	in       io.ReadSeeker
	scope    importScope
	skipFile string // file for invalid entries; "": they fail the import
	pinset   Pinset

	// The following fields are set by Check, the first pass over the input.
	lineOf       map[entryKey]int           // line of each pin and claim
	listed       map[entryKey]bool          // pins that the file only names, without options (backup.Entry.Listed); true if already in the cluster
	depthLimited map[string]int             // for each namespace in the file, a line with a depth-limited pin that its target namespace would reject
	tenants      backup.Tenants             // the namespaces and tokens to store
	records      []backup.Record            // the replicated records to store
	closed       managed.Closure            // the settings that closed access to the saved cluster
	hasRecord    map[state.RecordKey]bool   // the records in the input, in either form
	claimRecords []state.Record             // those that are claims
	partsOf      map[state.RecordKey]uint64 // number of claims; see partOf
	export       bool                       // the input is an export, not another list
	hasClaims    bool                       // the input has claim records
	hasTrash     bool                       // some of them are entries of a trash
	layouts      map[string]*savedLayout    // by ID
	hasSharding  bool                       // a selected pin is sharded, or asks to be
	widest       api.Erasure                // of the selected pins, the code that needs the most peers
	total        uint64                     // pins and claims in the input, including those outside the scope
	expired      uint64                     // pins and claims that were skipped for their expiry, in all namespaces

	// The following fields are set by planTenants and compare, which read the cluster's state.
	created, updated []string        // names of the namespaces that the import creates or updates
	others           []backup.Record // the pins and claims that --replace removes, without their options
	otherRecords     []backup.Record // the replicated records that --replace removes
	recordsForms     bool            // the cluster stores the form of a claim
	protected        int             // how many of others are protected
	plan
}

// New returns an import of in, which it reads twice.
func New(in io.ReadSeeker, options Options) *Importer {
	if options.Progress == nil {
		options.Progress = noProgress
	}
	return &Importer{Options: options, in: in, scope: importScope{from: options.From, into: options.Into}}
}

// Override returns a backup.Rules.Change that sets the replication factors that are not 0 and, if there are
// peers, names them as the holders. It returns nil if that changes nothing.
func Override(lo, hi int, peers []peer.ID) (func(*api.Pin), error) {
	if err := api.ValidateFactors(lo, hi); err != nil {
		return nil, err
	}
	if lo == api.Everywhere || hi == api.Everywhere {
		lo, hi = api.Everywhere, api.Everywhere
	}
	if lo == 0 && hi == 0 && len(peers) == 0 {
		return nil, nil
	}
	return func(pin *api.Pin) {
		if lo != 0 {
			pin.ReplicationFactorMin = lo
		}
		if hi != 0 {
			pin.ReplicationFactorMax = hi
		}
		if len(peers) > 0 {
			if pin.Allocations = slices.Clone(peers); !pin.IsShard() {
				pin.UserAllocations = slices.Clone(peers)
			}
		}
	}, nil
}

// Expired counts the pins of all namespaces that were skipped because they have expired. It is 0 with Only.
func (i *Importer) Expired() uint64 { return i.expired }

// Apply changes the pinset. After an error, another import of the same input continues.
func (i *Importer) Apply(ctx context.Context) error {
	if err := i.storeTenants(ctx); err != nil {
		return err
	}
	if err := i.storeTakedowns(ctx); err != nil {
		return err
	}
	if err := i.preserveVersions(ctx); err != nil {
		return err
	}
	if err := i.store(ctx); err != nil {
		return err
	}
	if err := i.storeShards(ctx); err != nil {
		return err
	}
	if i.AfterPins != nil {
		if err := i.AfterPins(ctx); err != nil {
			return err
		}
	}
	if err := i.storeRecords(ctx); err != nil {
		return err
	}
	return i.removeOthers(ctx)
}

// CheckAndSkip is like Check, but writes invalid entries to out, the file with the given name, and
// imports the others.
func (i *Importer) CheckAndSkip(name string, out io.Writer) error {
	i.skipFile = name
	i.Rules.Skip = func(text []byte) error {
		_, err := fmt.Fprintf(out, "%s\n", text)
		return err
	}
	err := i.Check()
	i.Rules.Skip = func([]byte) error { return nil } // the second pass skips the same entries without writing them again
	return err
}

// Check validates the entire input before anything is changed.
func (i *Importer) Check() error {
	summary, err := i.scan()
	for _, warning := range summary.Warnings {
		fmt.Fprintln(i.Log, "warning:", warning)
	}
	if err != nil && summary.Skipped > 0 && i.skipFile == "" && !i.Replace {
		err = fmt.Errorf("%w\n%d entries are not valid pins; use --skip-bad FILE to skip them and write them to FILE", err, summary.Skipped)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if i.skipFile != "" {
		fmt.Fprintf(i.Log, "skipped %d invalid entries; they were written to %s\n", summary.Skipped, i.skipFile)
	}
	if i.expired = summary.Expired; i.expired > 0 && !i.Snapshot {
		fmt.Fprintf(i.Log, "skipped %d expired pins\n", summary.Expired)
	}
	if summary.Shards > 0 {
		fmt.Fprintf(i.Log, "skipped %d shards: the pins of their roots cover them\n", summary.Shards)
	}
	if other := summary.Pins - i.scope.total(); other > 0 {
		fmt.Fprintf(i.Log, "skipped %d pins of other namespaces than %s\n", other, i.scope.from)
	}
	i.total, i.export, i.tenants = summary.Pins, summary.Export, i.scope.tenants(summary.Tenants)
	i.closed = summary.Closed
	i.selectRecords(summary.Tenants.Records)
	if i.scope.total() == 0 && !slices.ContainsFunc(i.records, i.standsForPins) && i.Replace {
		return errors.New("nothing was changed: the file has no pins, so --replace would remove every pin")
	}
	return nil
}

// scan is the first pass over the input. It indexes each entry, rejects duplicates, and determines
// which namespaces are imported.
func (i *Importer) scan() (backup.Summary, error) {
	const maxProblems = 20
	var problems []string
	i.lineOf, i.listed, i.scope.pinsIn = map[entryKey]int{}, map[entryKey]bool{}, map[string]uint64{}
	i.depthLimited, i.hasRecord = map[string]int{}, map[state.RecordKey]bool{}
	i.layouts, i.partsOf = map[string]*savedLayout{}, map[state.RecordKey]uint64{}
	summary, err := i.read(i.noteShard, func(e backup.Entry) error {
		if err := i.note(e); err != nil && len(problems) < maxProblems {
			problems = append(problems, fmt.Sprintf("line %d: %v", e.Line, err))
		}
		return nil
	})
	if err != nil {
		return summary, err
	}
	for _, saved := range summary.Tenants.Records {
		if err := i.noteRecord(saved); err != nil && len(problems) < maxProblems {
			problems = append(problems, err.Error())
		}
	}
	if len(problems) > 0 {
		return summary, api.Errorf(api.CodeInvalid, "%s", strings.Join(problems, "\n"))
	}
	for _, namespace := range summary.Tenants.Namespaces {
		i.scope.pinsIn[namespace.Name] += 0 // add the key, so that a namespace without pins also counts as imported
		i.noteUsage(namespace)
	}
	if err := i.scope.resolve(summary.Export, i.source()); err != nil {
		return summary, err
	}
	for _, namespace := range slices.Sorted(maps.Keys(i.depthLimited)) {
		if i.scope.selects(namespace) {
			return summary, fmt.Errorf("line %d: only the default namespace can have depth-limited pins", i.depthLimited[namespace])
		}
	}
	return summary, nil
}

// note indexes an entry during the first pass. It returns an error if the entry is a duplicate.
func (i *Importer) note(e backup.Entry) error {
	namespace, id := namespaceOf(e), api.ClaimID{Cid: e.Pin.Cid}
	i.scope.pinsIn[namespace]++
	i.noteWritten(e.Pin.Timestamp)
	stored := namespace
	if inTrash(e) { // it duplicates no pin
		stored, i.hasTrash = trash.Of(namespace), true
	}
	key := pinKey(stored, id.Cid)
	first := i.lineOf[key]
	if e.Claim != nil {
		if id = e.Claim.ID; id.Key != "" {
			first = 0 // a claim with a key (a Pinning Service request) does not duplicate a plain pin of its CID
		}
		key, i.hasClaims = claimKey(stored, id), true
		if saved, ok := records.FromClaim(*e.Claim); ok {
			if err := i.noteRecord(saved); err != nil {
				return err
			}
			i.claimRecords = append(i.claimRecords, saved)
		}
		if record, found := partOf(e); found {
			i.partsOf[record]++
		}
	}
	if i.hasClaims {
		first = max(first, i.lineOf[claimKey(stored, id)])
	}
	if !i.Trusted {
		i.lineOf[key] = e.Line
	}
	if i.Visit != nil && (i.Into == "" || namespace == cmp.Or(i.From, i.Into)) {
		i.Visit(e.Pin)
	}
	if e.Listed {
		i.listed[key] = false
	}
	if first != 0 {
		return fmt.Errorf("%s is a duplicate of line %d", id, first)
	}
	if into := cmp.Or(i.scope.into, namespace); e.Pin.MaxDepth > 0 && into != api.DefaultNamespace {
		i.depthLimited[namespace] = e.Line
	}
	return i.noteSharding(e)
}

// read reads the input from its start. shard may be nil.
func (i *Importer) read(shard, each func(backup.Entry) error) (backup.Summary, error) {
	rules := i.Rules
	rules.Shard = shard
	return i.readWith(rules, each)
}

func (i *Importer) readWith(rules backup.Rules, each func(backup.Entry) error) (backup.Summary, error) {
	if _, err := i.in.Seek(0, io.SeekStart); err != nil {
		return backup.Summary{}, fmt.Errorf("rewind the import file: %w", err)
	}
	if i.Only != nil {
		return i.readSelected(rules, each)
	}
	return backup.Read(i.in, rules, each)
}

// readSelected reads the input as if it had only the selected pins and their namespaces.
func (i *Importer) readSelected(rules backup.Rules, each func(backup.Entry) error) (backup.Summary, error) {
	var selected uint64
	used := map[string]bool{}
	rules.Shard = nil
	summary, err := backup.Read(i.in, rules, func(e backup.Entry) error {
		if !i.Only(e.Pin.Cid) {
			return nil
		}
		if e.Claim != nil { // the leader would remove a version that is marked as replaced
			e.Claim.ReplacedBy, e.Claim.Fallback = api.ClaimID{}, false
		}
		selected, used[namespaceOf(e)] = selected+1, true
		return each(e)
	})
	namespaces := slices.DeleteFunc(summary.Tenants.Namespaces, func(n backup.Namespace) bool { return !used[n.Name] })
	for _, record := range summary.Tenants.Records {
		i.hasRecord[record.RecordKey] = true
	}
	denied := slices.DeleteFunc(summary.Tenants.Records, func(r state.Record) bool { return r.Kind != denyKind })
	summary.Pins, summary.Expired, summary.Tenants = selected, 0, backup.Tenants{Namespaces: namespaces, Records: denied}
	return summary, err
}

// store sends the pins and claims in concurrent batches while it reads the file.
func (i *Importer) store(ctx context.Context) error {
	out := newSender(ctx, i.pinset.Import, importConcurrency, i.Progress)
	out.maxPins = cmp.Or(i.BatchPins, out.maxPins)
	var present, kept uint64
	var replaced, detached []backup.Record
	summary, err := i.read(nil, func(e backup.Entry) error {
		switch {
		case !i.scope.selects(namespaceOf(e)):
			return nil
		case e.Listed && i.listed[pinKey(namespaceOf(e), e.Pin.Cid)]: // the file has no options for this pin, so storing it would erase the existing ones
			present++
			return nil
		case e.Known && !i.scope.moves() && len(i.keptPins)+len(i.omittedPins) == 0:
			return out.addText(e.Text)
		case e.Known:
			if err := e.Pin.UnmarshalJSON(e.Text); err != nil {
				return err
			}
		}
		if isAmong(e, i.keptPins) {
			present, kept = present+1, kept+1
			return nil
		} else if i.omits(e) {
			return nil
		}
		i.releaseTarget(e.Claim)
		i.chooseForm(&e)
		record := i.scope.record(e)
		if i.Only != nil && len(record.Claims) > 0 && detach(&record.Claims[0]) {
			detached = append(detached, record) // sent last, so that a user's own pin of the CID keeps its options
			return nil
		}
		if len(record.Claims) > 0 && record.Claims[0].ReplacedBy.Defined() {
			replaced = append(replaced, record)
			return nil
		}
		return out.add(record)
	})
	sum, err := out.finish(err)
	if err == nil && summary.Pins != i.total {
		err = fmt.Errorf("the file changed during the import: it had %d pins and now has %d", i.total, summary.Pins)
	}
	var last ImportResult
	if err == nil {
		// The leader removes a claim that is marked as replaced if its replacement does not exist, so such
		// claims are sent last, newest first.
		slices.SortFunc(replaced, func(a, b backup.Record) int { return b.Claims[0].Created.Compare(a.Claims[0].Created) })
		last, err = sendInOrder(ctx, i.pinset.Import, append(replaced, detached...))
	}
	i.logStored(sum.Changed+last.Changed, present+sum.Unchanged+last.Unchanged, kept)
	if err != nil {
		return i.errIncomplete(err)
	}
	return nil
}

// logStored prints the summary of an import. kept counts the pins among those present that differ from the file.
func (i *Importer) logStored(stored, present, kept uint64) {
	if !i.Snapshot { // a restore has its own summary
		fmt.Fprintf(i.Log, "imported %d of %d pins: %d stored, %d already present\n", stored+present, i.scope.total()+i.skipped, stored, present)
	}
	if kept > 0 {
		fmt.Fprintf(i.Log, "%d of those present keep options that differ from the file\n", kept)
	}
}

// source names the input in messages.
func (i *Importer) source() string {
	if i.Snapshot {
		return "snapshot"
	}
	return "file"
}

// action names the import in messages.
func (i *Importer) action() string {
	if i.Snapshot {
		return "restore"
	}
	return "import"
}

func (i *Importer) errIncomplete(cause error) error {
	return fmt.Errorf("the %s is incomplete; run it again to continue: %w", i.action(), cause)
}
