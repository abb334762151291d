package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/admin"
	"github.com/holdfast-ipfs/holdfast/internal/backup"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
)

const (
	importBatch       = 5000    // pins per batch: several chunks of a bulk write
	importBytes       = 8 << 20 // approximate size limit of a batch
	importConcurrency = 3       // batches in flight: the peer reads one while others go to the leader
	importRetries     = 5       // attempts for a batch with transient failures
)

func stateImportCommand(p program) *cli.Command {
	return &cli.Command{
		Name:      "import",
		Usage:     "Import pins from an export or a list of CIDs",
		ArgsUsage: "FILE",
		Description: "FILE is an export of cluster-service or ipfs-cluster-service, or a list in any format that 'cluster-ctl pin add " +
			"--from' reads. It may be gzipped; - reads standard input. The entire input is validated before anything is changed. " +
			"To resume an interrupted import, run the command again.\n\n" +
			"An existing pin keeps its holders. A JSON object updates its options; other formats leave it unchanged. Holders " +
			"named in the file that are not cluster members are replaced.\n\n" +
			"A running peer imports into the whole cluster. A stopped peer can import only if it is the only member, for example " +
			"right after 'init'.\n\nExample:\n  cluster-service state import pins.json.gz",
		Flags: []cli.Flag{dirFlag(), setFlag(),
			&cli.BoolFlag{Name: "merge", Usage: "keep existing pins that are not in the file (the default)"},
			&cli.BoolFlag{Name: "replace", Usage: "after the import, remove pins that are not in the file"},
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
	if c.NArg() != 1 {
		return errors.New("expected one file, or - for standard input")
	}
	if c.Bool("merge") && c.Bool("replace") {
		return errors.New("--merge cannot be combined with --replace")
	}
	if c.String("skip-bad") != "" && c.Bool("replace") {
		return errors.New("--skip-bad cannot be combined with --replace: existing pins whose entries are skipped would be removed")
	}
	defer p.tuneGC(1)()
	rules, err := importRules(c)
	if err != nil {
		return err
	}
	in, remove, err := p.importFile(c.Args().First())
	if err != nil {
		return err
	}
	defer remove()
	i := importer{streams: p.streams, in: in, rules: rules, replaces: c.Bool("replace"), skipFile: c.String("skip-bad"), lineOf: map[[16]byte]int{}}
	if err := i.checkAndSkip(); err != nil {
		return fmt.Errorf("%s: %w", inputName(c.Args().First()), err)
	}
	if i.pinset, err = p.openPinset(c); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, i.pinset.Close()) }()
	if i.replaces || len(i.listed) > 0 {
		if err := i.compare(c.Context); err != nil {
			return err
		}
		if len(i.others) > 0 && !c.Bool("yes") {
			question := fmt.Sprintf("%d pins that are not in the file will be removed, %d of them protected. Continue? [y/N] ",
				len(i.others), i.protected)
			if err := p.confirm(question, c.Args().First() == "-"); err != nil {
				return err
			}
		}
	}
	if err := i.store(c.Context); err != nil {
		return err
	}
	return i.removeOthers(c.Context)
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
	in        *os.File
	rules     backup.Rules
	replaces  bool
	skipFile  string // file for invalid entries; "": they fail the import
	pinset    admin.Pinset
	lineOf    map[[16]byte]int  // line of each pin, keyed by a hash of its CID to save memory
	listed    map[[16]byte]bool // pins that the file only names, without options (backup.Entry.Listed); true if already in the cluster
	others    []api.Pin         // CIDs and revisions of the pins that --replace removes
	protected int               // how many of others are protected
	total     uint64            // pins in the input
}

func cidKey(c api.Cid) [16]byte {
	sum := sha256.Sum256(c.Bytes())
	return [16]byte(sum[:16])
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
	i.rules.Skip = func([]byte) error { return nil } // for the second pass
	return err
}

// check validates the entire input before anything is changed.
func (i *importer) check() error {
	var duplicates []string
	i.listed = map[[16]byte]bool{}
	summary, err := i.read(func(e backup.Entry) error {
		key := cidKey(e.Pin.Cid)
		if first, known := i.lineOf[key]; known && len(duplicates) < 20 {
			duplicates = append(duplicates, fmt.Sprintf("line %d: %s is a duplicate of line %d", e.Line, e.Pin.Cid, first))
		}
		i.lineOf[key] = e.Line
		if e.Listed {
			i.listed[key] = false
		}
		return nil
	})
	for _, warning := range summary.Warnings {
		fmt.Fprintln(i.err, "warning:", warning)
	}
	if err == nil && len(duplicates) > 0 {
		err = api.Errorf(api.CodeInvalid, "%s", strings.Join(duplicates, "\n"))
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
	if i.total = summary.Pins; i.total == 0 && i.replaces {
		return errors.New("nothing was changed: the file has no pins, so --replace would remove every pin")
	}
	return nil
}

// read reads the input from its start.
func (i *importer) read(each func(backup.Entry) error) (backup.Summary, error) {
	if _, err := i.in.Seek(0, io.SeekStart); err != nil {
		return backup.Summary{}, fmt.Errorf("rewind file: %w", err)
	}
	return backup.Read(i.in, i.rules, each)
}

// compare finds which of the pins in i.listed the cluster already has, and with --replace the
// cluster's pins that the file does not name.
func (i *importer) compare(ctx context.Context) error {
	_, err := i.pinset.Dump(ctx, func(uint64) error { return nil }, func(pin api.Pin) error {
		key := cidKey(pin.Cid)
		if _, listed := i.listed[key]; listed {
			i.listed[key] = true
		}
		if _, named := i.lineOf[key]; !named && i.replaces {
			i.others = append(i.others, api.Pin{Cid: pin.Cid, Revision: pin.Revision})
			if pin.Protect {
				i.protected++
			}
		}
		return nil
	})
	return err
}

// store sends the pins in concurrent batches while it reads the file.
func (i *importer) store(ctx context.Context) error {
	var mu sync.Mutex
	var sum admin.ImportResult
	show := i.progress("imported")
	sending, ctx := errgroup.WithContext(ctx)
	sending.SetLimit(importConcurrency)
	batch := &admin.Lines{}
	flush := func() {
		full := batch
		sending.Go(func() error {
			answer, err := i.sendWithRetry(ctx, full, i.pinset.Import)
			mu.Lock()
			defer mu.Unlock()
			sum.Changed += answer.Changed
			sum.Unchanged += answer.Unchanged
			show(sum.Changed+sum.Unchanged, false)
			return err
		})
		batch = admin.NewLines(full.Bytes() + full.Bytes()/8) // probably about the size of the previous batch
	}
	summary, err := i.read(func(e backup.Entry) error {
		if e.Listed && i.listed[cidKey(e.Pin.Cid)] { // the file has no options for this pin, so storing it would erase the existing ones
			mu.Lock()
			defer mu.Unlock()
			sum.Unchanged++
			return nil
		}
		if e.Known {
			batch.AddText(e.Text)
		} else if err := batch.Add(e.Pin); err != nil {
			return err
		}
		if batch.Pins() >= importBatch || batch.Bytes() >= importBytes {
			flush()
		}
		return context.Cause(ctx) // set if a batch failed
	})
	if err == nil && batch.Pins() > 0 {
		flush()
	}
	if failed := sending.Wait(); failed != nil {
		err = failed
	}
	if err == nil && summary.Pins != i.total {
		err = fmt.Errorf("the file changed during the import: it had %d pins and now has %d", i.total, summary.Pins)
	}
	show(0, true)
	fmt.Fprintf(i.err, "imported %d of %d pins: %d stored, %d already present\n", sum.Changed+sum.Unchanged, i.total, sum.Changed, sum.Unchanged)
	if err != nil {
		return fmt.Errorf("the import is incomplete; run it again to continue: %w", err)
	}
	return nil
}

func (i *importer) removeOthers(ctx context.Context) error {
	if len(i.others) == 0 {
		return nil
	}
	var removed uint64
	for others := range slices.Chunk(i.others, importBatch) {
		batch := &admin.Lines{}
		for _, pin := range others {
			if err := batch.Add(pin); err != nil {
				return err
			}
		}
		answer, err := i.sendWithRetry(ctx, batch, i.pinset.Remove)
		removed += answer.Changed
		if err != nil {
			return fmt.Errorf("removed %d of %d pins that are not in the file; run the import again to continue: %w", removed, len(i.others), err)
		}
	}
	fmt.Fprintf(i.err, "removed %d pins that are not in the file\n", removed)
	return nil
}

// sendWithRetry calls do with the batch and retries the pins that failed transiently, such as for
// lack of a leader. do must be idempotent.
func (i *importer) sendWithRetry(ctx context.Context, batch *admin.Lines,
	do func(context.Context, *admin.Lines) (admin.ImportResult, error)) (admin.ImportResult, error) {
	var sum admin.ImportResult
	for try := 1; ; try++ {
		answer, err := do(ctx, batch)
		if err != nil && !isTransient(err) {
			return sum, err
		}
		if err == nil {
			sum.Changed += answer.Changed
			sum.Unchanged += answer.Unchanged
			if len(answer.Failed) == 0 {
				return sum, nil
			}
			first := answer.Failed[0]
			err = fmt.Errorf("%d pins failed; the first is %s: %w", len(answer.Failed), first.Cid, first.Error)
			if !slices.ContainsFunc(answer.Failed, func(f admin.ImportFailure) bool { return isTransient(f.Error) }) {
				return sum, err
			}
			var filterErr error
			if batch, filterErr = batch.Only(failedCids(answer)); filterErr != nil {
				return sum, filterErr
			}
		}
		if try == importRetries {
			return sum, err
		}
		if !backoff.Sleep(ctx, time.Duration(try)*time.Second) {
			return sum, context.Cause(ctx)
		}
	}
}

// isTransient reports whether a retry may succeed.
func isTransient(err error) bool {
	switch api.CodeOf(err) {
	case api.CodeNoLeader, api.CodeUnavailable, api.CodeUnknownOutcome, api.CodeConflict:
		return true
	}
	return false
}

func failedCids(answer admin.ImportResult) map[api.Cid]bool {
	names := map[api.Cid]bool{}
	for _, f := range answer.Failed {
		names[f.Cid] = true
	}
	return names
}
