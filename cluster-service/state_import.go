package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
	"github.com/holdfast-ipfs/holdfast/state"
)

func stateImportCommand(p program) *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "Import pins from an export or a list of CIDs",
		ArgsUsage: "FILE",
		Description: "FILE is an export of cluster-service or ipfs-cluster-service, or a list in any format that 'cluster-ctl pin add " +
			"--from' reads. It may be gzipped; - reads standard input. The entire input is validated before anything is changed. " +
			"To resume an interrupted import, run the command again.\n\n" +
			"An existing pin keeps its holders. A JSON object replaces its options; other formats leave it unchanged. Holders " +
			"named in the file that are not cluster members are replaced.\n\n" +
			"An export also restores its namespaces, overwriting the quotas of existing ones, and its API tokens. If a cluster that " +
			"has already run lacks some of these tokens, choose --restore-tokens or --skip-tokens. With --namespace, only that " +
			"namespace of the export is imported; a file that has only pins of the default namespace goes into it. An import may " +
			"exceed quotas.\n\n" +
			"A running peer imports into the whole cluster. A stopped peer can import only if it is the only member, for example " +
			"right after 'init'.\n\nExample:\n  cluster-service state import pins.json.gz",
		Flags: []cli.Flag{dirFlag(), setFlag(),
			&cli.BoolFlag{Name: "merge", Usage: "keep existing pins that are not in the file (the default)"},
			&cli.BoolFlag{Name: "replace", Usage: "after the import, remove the pins, follows and publications that are not in the file, even protected ones, from the namespaces it covers"},
			&cli.StringFlag{Name: "namespace", Usage: "import only into the namespace `NAME`"},
			&cli.StringFlag{Name: "from-namespace", Usage: "with --namespace, take the pins that the file has for the namespace `NAME`"},
			&cli.BoolFlag{Name: "restore-tokens", Usage: "add the file's API tokens that the cluster lacks, even though they may have been revoked"},
			&cli.BoolFlag{Name: "skip-tokens", Usage: "ignore the file's API tokens"},
			&cli.BoolFlag{Name: "yes", Aliases: []string{"force", "f"}, Usage: "do not prompt before removing pins"},
			&cli.IntFlag{Name: "replication-min", Aliases: []string{"rmin"},
				Usage: "override the minimum `NUMBER` of replicas of the imported pins (-1: every peer)"},
			&cli.IntFlag{Name: "replication-max", Aliases: []string{"rmax"},
				Usage: "override the maximum `NUMBER` of replicas of the imported pins (-1: every peer)"},
			&cli.StringFlag{Name: "allocations", Aliases: []string{"allocs"},
				Usage: "allocate new pins to these comma-separated `PEER-IDS` instead of the peers in the file"},
			&cli.BoolFlag{Name: "unshard", Usage: "convert IPFS Cluster's sharded pins to regular pins, stored in full by each holder"},
			&cli.StringFlag{Name: "skip-bad", Usage: "skip invalid entries and write them unchanged to `FILE`, instead of failing the import"},
			&cli.BoolFlag{Name: "part", Usage: "accept a partial export, in which lines were removed or reordered"},
		},
		Action: p.stateImport,
	}
}

func (p program) stateImport(c *cli.Context) (err error) {
	if err := checkImportArgs(c); err != nil {
		return err
	}
	defer p.tuneGC(1)()
	i := importer{streams: p.streams, replaces: c.Bool("replace"), skipFile: c.String("skip-bad"),
		restoreTokens: c.Bool("restore-tokens"), skipTokens: c.Bool("skip-tokens")}
	if i.rules, err = importRules(c); err != nil {
		return err
	}
	if i.scope, err = parseImportScope(c); err != nil {
		return err
	}
	var remove func()
	if i.in, remove, err = p.importFile(c.Args().First()); err != nil {
		return err
	}
	defer remove()
	if err := i.checkAndSkip(); err != nil {
		return fmt.Errorf("%s: %w", inputName(c.Args().First()), err)
	}
	if i.pinset, err = p.openPinset(c); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, i.pinset.Close()) }()
	if err := i.planTenants(c.Context); err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if i.replaces || len(i.listed) > 0 {
		if err := i.compare(c.Context); err != nil {
			return err
		}
	}
	if len(i.others)+len(i.otherRecords) > 0 && !c.Bool("yes") {
		if err := p.confirm(i.removalQuestion(), c.Args().First() == "-"); err != nil {
			return err
		}
	}
	if err := i.storeTenants(c.Context); err != nil {
		return err
	}
	if err := i.store(c.Context); err != nil {
		return err
	}
	if err := i.storeRecords(c.Context); err != nil {
		return err
	}
	return i.removeOthers(c.Context)
}

func checkImportArgs(c *cli.Context) error {
	switch {
	case c.NArg() != 1:
		return errors.New("expected one file, or - for standard input")
	case c.Bool("merge") && c.Bool("replace"):
		return errors.New("--merge cannot be combined with --replace")
	case c.String("skip-bad") != "" && c.Bool("replace"):
		return errors.New("--skip-bad cannot be combined with --replace: existing pins whose entries are skipped would be removed")
	case c.Bool("restore-tokens") && c.Bool("skip-tokens"):
		return errors.New("--restore-tokens cannot be combined with --skip-tokens")
	}
	return nil
}

// importRules parses the flags that modify imported pins.
func importRules(c *cli.Context) (backup.Rules, error) {
	lo, hi := c.Int("replication-min"), c.Int("replication-max")
	if err := api.ValidateFactors(lo, hi); err != nil {
		return backup.Rules{}, err
	}
	if lo == api.Everywhere || hi == api.Everywhere {
		lo, hi = api.Everywhere, api.Everywhere
	}
	var peers []peer.ID
	for _, text := range syntax.List(c.String("allocations")) {
		id, err := api.DecodePeer(text)
		if err != nil {
			return backup.Rules{}, fmt.Errorf("--allocations: %w", err)
		}
		peers = append(peers, id)
	}
	rules := backup.Rules{Memory: backup.NewMemory(), Now: time.Now(), Unshard: c.Bool("unshard"), Part: c.Bool("part")}
	if lo == 0 && hi == 0 && len(peers) == 0 {
		return rules, nil
	}
	rules.Change = func(pin *api.Pin) {
		if lo != 0 {
			pin.ReplicationFactorMin = lo
		}
		if hi != 0 {
			pin.ReplicationFactorMax = hi
		}
		if len(peers) > 0 {
			pin.Allocations = slices.Clone(peers)
		}
	}
	return rules, nil
}

// inputName returns the name of the input for error messages.
func inputName(path string) string {
	if path == "-" {
		return "standard input"
	}
	return path
}

// importFile opens the input so that it can be read twice. Standard input is copied to a temporary
// file, which remove deletes.
func (s streams) importFile(path string) (file *os.File, remove func(), err error) {
	if path != "-" {
		file, err := cliutil.Open(path)
		if errors.Is(err, cliutil.ErrURL) {
			return nil, nil, fmt.Errorf("%w; use 'cluster-ctl import-pins --from URL' for a pinning service or a Kubo node", err)
		}
		if err != nil {
			return nil, nil, err
		}
		return file, func() { _ = file.Close() }, nil
	}
	file, err = os.CreateTemp("", "holdfast-import-*")
	if err != nil {
		return nil, nil, fmt.Errorf("create a temporary file for standard input (TMPDIR selects the directory): %w", err)
	}
	remove = func() { _, _ = file.Close(), os.Remove(file.Name()) }
	if _, err := io.Copy(file, s.in); err != nil {
		remove()
		return nil, nil, fmt.Errorf("copy standard input to a temporary file: %w", err)
	}
	return file, remove, nil
}

// importer is one run of 'state import'.
type importer struct {
	streams
	in            *os.File
	rules         backup.Rules
	scope         importScope
	replaces      bool
	restoreTokens bool
	skipTokens    bool
	skipFile      string // file for invalid entries; "": they fail the import
	pinset        admin.Pinset

	// The following fields are set by check, the first pass over the input.
	lineOf       map[entryKey]int         // line of each pin and claim
	listed       map[entryKey]bool        // pins that the file only names, without options (backup.Entry.Listed); true if already in the cluster
	depthLimited map[string]int           // for each namespace in the file, a line with a depth-limited pin that its target namespace would reject
	tenants      backup.Tenants           // the namespaces and tokens to store
	records      []backup.Record          // the replicated records to store
	hasRecord    map[state.RecordKey]bool // the records in the input, in either form
	hasClaims    bool                     // the input has claim records
	total        uint64                   // pins and claims in the input, including those outside the scope

	// The following fields are set by planTenants and compare, which read the cluster's state.
	created, updated []string        // names of the namespaces that the import creates or updates
	others           []backup.Record // the pins and claims that --replace removes, without their options
	otherRecords     []backup.Record // the replicated records that --replace removes
	protected        int             // how many of others are protected
}

// checkAndSkip runs check and, with --skip-bad, writes the skipped entries to that file atomically.
func (i *importer) checkAndSkip() error {
	if i.skipFile == "" {
		return i.check()
	}
	have, err := i.in.Stat()
	if err != nil {
		return err
	}
	if info, err := os.Stat(i.skipFile); err == nil && os.SameFile(info, have) {
		return errors.New("--skip-bad names the file being imported; choose another file")
	}
	err = writeOutput(i.skipFile, func(out io.Writer) error {
		i.rules.Skip = func(text []byte) error {
			_, err := fmt.Fprintf(out, "%s\n", text)
			return err
		}
		return i.check()
	})
	i.rules.Skip = func([]byte) error { return nil } // the second pass skips the same entries without writing them again
	return err
}

// check validates the entire input before anything is changed.
func (i *importer) check() error {
	summary, err := i.scan()
	for _, warning := range summary.Warnings {
		fmt.Fprintln(i.err, "warning:", warning)
	}
	if err != nil && summary.Skipped > 0 && i.skipFile == "" && !i.replaces {
		err = fmt.Errorf("%w\n%d entries are not valid pins; use --skip-bad FILE to skip them and write them to FILE", err, summary.Skipped)
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if i.skipFile != "" {
		fmt.Fprintf(i.err, "skipped %d invalid entries; they were written to %s\n", summary.Skipped, i.skipFile)
	}
	if summary.Expired > 0 {
		fmt.Fprintf(i.err, "skipped %d expired pins\n", summary.Expired)
	}
	if summary.Shards > 0 {
		fmt.Fprintf(i.err, "skipped %d shards: the pins of their roots cover them\n", summary.Shards)
	}
	if other := summary.Pins - i.scope.total(); other > 0 {
		fmt.Fprintf(i.err, "skipped %d pins of other namespaces than %s\n", other, i.scope.from)
	}
	i.total, i.tenants = summary.Pins, i.scope.tenants(summary.Tenants)
	i.selectRecords(summary.Tenants.Records)
	if i.scope.total() == 0 && len(i.records) == 0 && i.replaces {
		return errors.New("nothing was changed: the file has no pins, so --replace would remove every pin")
	}
	return nil
}

// scan is the first pass over the input. It indexes each entry, rejects duplicates, and determines
// which namespaces are imported.
func (i *importer) scan() (backup.Summary, error) {
	const maxProblems = 20
	var problems []string
	i.lineOf, i.listed, i.scope.pinsIn = map[entryKey]int{}, map[entryKey]bool{}, map[string]uint64{}
	i.depthLimited, i.hasRecord = map[string]int{}, map[state.RecordKey]bool{}
	summary, err := i.read(func(e backup.Entry) error {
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
	}
	if err := i.scope.resolve(summary.Export); err != nil {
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
func (i *importer) note(e backup.Entry) error {
	namespace, id := namespaceOf(e), api.ClaimID{Cid: e.Pin.Cid}
	i.scope.pinsIn[namespace]++
	key := pinKey(namespace, id.Cid)
	first := i.lineOf[key]
	if e.Claim != nil {
		if id = e.Claim.ID; id.Key != "" {
			first = 0 // a claim with a key (a Pinning Service request) does not duplicate a plain pin of its CID
		}
		key, i.hasClaims = claimKey(namespace, id), true
		if saved, ok := records.FromClaim(*e.Claim); ok {
			if err := i.noteRecord(saved); err != nil {
				return err
			}
		}
	}
	if i.hasClaims {
		first = max(first, i.lineOf[claimKey(namespace, id)])
	}
	i.lineOf[key] = e.Line
	if e.Listed {
		i.listed[key] = false
	}
	if first != 0 {
		return fmt.Errorf("%s is a duplicate of line %d", id, first)
	}
	if into := cmp.Or(i.scope.into, namespace); e.Pin.MaxDepth > 0 && into != api.DefaultNamespace {
		i.depthLimited[namespace] = e.Line
	}
	return nil
}

// read reads the input from its start.
func (i *importer) read(each func(backup.Entry) error) (backup.Summary, error) {
	if _, err := i.in.Seek(0, io.SeekStart); err != nil {
		return backup.Summary{}, fmt.Errorf("rewind the import file: %w", err)
	}
	return backup.Read(i.in, i.rules, each)
}

// store sends the pins and claims in concurrent batches while it reads the file.
func (i *importer) store(ctx context.Context) error {
	out := newSender(ctx, i.pinset.Import, importConcurrency, i.progress("imported"))
	var present uint64
	var replaced []backup.Record
	summary, err := i.read(func(e backup.Entry) error {
		switch {
		case !i.scope.selects(namespaceOf(e)):
			return nil
		case e.Listed && i.listed[pinKey(namespaceOf(e), e.Pin.Cid)]: // the file has no options for this pin, so storing it would erase the existing ones
			present++
			return nil
		case e.Known && !i.scope.moves():
			return out.addText(e.Text)
		case e.Known:
			if err := e.Pin.UnmarshalJSON(e.Text); err != nil {
				return err
			}
		}
		record := i.scope.record(e)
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
	var last admin.ImportResult
	if err == nil {
		// The leader removes a claim that is marked as replaced if its replacement does not exist, so such
		// claims are sent last, newest first.
		slices.SortFunc(replaced, func(a, b backup.Record) int { return b.Claims[0].Created.Compare(a.Claims[0].Created) })
		last, err = sendInOrder(ctx, i.pinset.Import, replaced)
	}
	stored, present := sum.Changed+last.Changed, present+sum.Unchanged+last.Unchanged
	fmt.Fprintf(i.err, "imported %d of %d pins: %d stored, %d already present\n", stored+present, i.scope.total(), stored, present)
	if err != nil {
		return errIncomplete(err)
	}
	return nil
}

func errIncomplete(cause error) error {
	return fmt.Errorf("the import is incomplete; run it again to continue: %w", cause)
}
