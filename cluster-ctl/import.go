package main

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/source"
)

func importPinsCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "import-pins",
		Usage: "Import pins from a Kubo node, a pinning service or a file",
		Description: "With --from URL, the peers fetch the content from the source, so keep the source running until --wait returns or " +
			"'cluster-ctl status' shows everything as pinned.\n\n" +
			"With --from-node, imports the pre-existing pins of the contacted peer's IPFS node (see 'cluster-service init " +
			"--ipfs-repo'). That peer already has the content and becomes a holder if possible. The node's own pins are then " +
			"removed as the cluster takes them over.\n\n" +
			"Options that the source has, such as names and metadata, are preserved; the others come from the flags. " +
			"--max-depth limits the pins that are deeper in the source. Pins that are already in the cluster with at least the same " +
			"depth are left unchanged, so you can resume an interrupted import by running it again.\n\n" +
			"Example:\n  cluster-ctl import-pins --from http://127.0.0.1:5001 --dry-run",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "from", Usage: "`URL` of a Kubo RPC API or a pinning service, or a file in any format that 'pin add --from' reads"},
			partFlag(),
			&cli.StringFlag{Name: "from-token", EnvVars: []string{"CLUSTER_IMPORT_TOKEN"}, Usage: "access `TOKEN` for the --from URL"},
			&cli.BoolFlag{Name: "from-node", Usage: "import the pre-existing pins of the contacted peer's IPFS node"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only list what would be pinned; with --enc json, as input for 'cluster-ctl pin add --from'. " +
				"Exits with 2 if a pin would fail"},
			&cli.BoolFlag{Name: "wait", Aliases: []string{"w"}, Usage: "wait until every pin of the source is stored"},
			waitTimeoutFlag(),
			&cli.BoolFlag{Name: "include-failed", Hidden: true}, // the default
		}, pinFlags("mode", "max-size")),
		Action: func(c *cli.Context) error {
			options, err := p.pinOptions(c)
			if err != nil {
				return err
			}
			wait, err := parseWait(c, api.StatusPinned)
			if err != nil {
				return err
			}
			p.warnOfUnusedImportFlags(c)
			deepest := options.Mode
			options.Mode = "" // keep each pin's own mode, unless it is deeper
			run := &importRun{program: p, options: options, deepest: deepest, existing: map[[16]byte]api.PinMode{}, sent: map[int]string{},
				waiter: p.newListWait(wait), present: map[[16]byte]bool{}, result: importResult{Failed: []importFailure{}}}
			switch {
			case c.Bool("from-node") == c.IsSet("from"):
				return usagef("specify one source of pins: --from URL or --from-node")
			case c.Bool("from-node") && strings.Contains(c.String("host"), ","):
				return usagef("--from-node imports from one peer's IPFS node; pass only that peer to --host")
			case c.Bool("from-node"):
				err = run.fromNode(c)
			case isListFile(c.String("from")):
				return run.runFromFile(c)
			default:
				err = run.fromURL(c)
			}
			if err != nil {
				return err
			}
			return run.run(c, c.Bool("dry-run"))
		},
	}
}

// importRun is one run of import-pins.
type importRun struct {
	*program
	pins     source.Source
	options  api.PinOptions
	deepest  api.PinMode              // the mode of --max-depth
	existing map[[16]byte]api.PinMode // pins in the cluster, by a hash of the CID
	waiter   *listWait                // nil without --wait

	mu        sync.Mutex
	sent      map[int]string // CIDs of lines that await a result
	readErr   error          // error that ended the source early
	unchanged int
	present   map[[16]byte]bool // with --wait: the unchanged pins, by a hash of the CID

	result importResult
}

// importResult summarizes an import.
type importResult struct {
	Stored    int             `json:"stored"`
	Unchanged int             `json:"unchanged"` // already in the cluster
	Failed    []importFailure `json:"failed"`
	Handover  *api.Handover   `json:"handover,omitempty"` // how many of the node's own pins the cluster took over; only with --from-node
}

type importFailure struct {
	Cid   string    `json:"cid"` // as written in the source
	Error errorJSON `json:"error"`
}

// fromURL opens a Kubo node or a pinning service as the source. It rejects the contacted peer's own
// node, which may be external: each import would find the pins that the previous one created.
func (r *importRun) fromURL(c *cli.Context) (err error) {
	options := source.Options{Token: c.String("from-token"), ForceHTTP: c.Bool("force-http"),
		Notify: func(text string) { r.Notef("note: %s", show.Sentence(text)) }}
	if r.pins, err = source.OpenWith(c.Context, c.String("from"), options); err != nil || r.pins.Node == "" {
		return err
	}
	id, err := r.cluster.ID(c.Context)
	if err == nil && id.IPFS.ID.String() == r.pins.Node {
		return usagef("%s is the contacted peer's own IPFS node; use --from-node to import its pins", c.String("from"))
	}
	return err
}

// fromNode uses the contacted peer's IPFS node as the source and, by default, allocates the pins to that
// peer.
func (r *importRun) fromNode(c *cli.Context) error {
	if err := r.needChosenPeer(); err != nil {
		return err
	}
	id, err := r.cluster.ID(c.Context)
	if err != nil {
		return err
	}
	if len(r.options.UserAllocations) == 0 {
		r.options.Prefer = []peer.ID{id.ID}
	}
	r.result.Handover = &api.Handover{}
	r.pins = source.Source{Name: fmt.Sprintf("the IPFS node of %s", show.Name(id.PeerName)), Pins: func(yield func(source.Pin, error) bool) {
		for pin, err := range r.cluster.NodePins(c.Context) {
			if !yield(source.Pin{Cid: pin.Cid, Text: pin.Cid.String(), Options: api.PinOptions{Name: pin.Name, Mode: pin.Mode}}, err) {
				return
			}
		}
	}}
	return nil
}

func (r *importRun) run(c *cli.Context, dry bool) error {
	fmt.Fprintf(r.Err, "from %s\n", r.pins.Name)
	for pin, err := range r.cluster.Allocations(c.Context, api.PinFilter{}) {
		if err != nil {
			return err
		}
		r.existing[hashOf(pin.Cid)] = pin.Mode
	}
	if dry {
		return r.preview(c.Context)
	}
	err := r.store(c)
	if r.result.Handover != nil && err == nil {
		err = r.handOver(c)
	}
	if printErr := show.One(&r.Screen, r.result, r.printSummary); printErr != nil || err != nil {
		return errors.Join(err, printErr)
	}
	err = r.wait(c)
	if n := len(r.result.Failed); n > 0 {
		return both(api.Errorf(api.CodeInvalid, "%d of %d pins failed", n, n+r.result.Stored+r.result.Unchanged), err)
	}
	return err
}

// wait waits for the source's pins, including those that were already in the pinset.
func (r *importRun) wait(c *cli.Context) error {
	if len(r.present) > 0 {
		for pin, err := range r.cluster.Allocations(c.Context, api.PinFilter{}) {
			if err != nil {
				return err
			}
			if r.present[hashOf(pin.Cid)] {
				r.waiter.add(pin)
			}
		}
	}
	return r.waiter.wait(c.Context)
}

// handOver transfers ownership of the node's pins to the cluster. It stops when all pins were
// examined or a batch transfers none because the cluster does not hold them yet.
func (r *importRun) handOver(c *cli.Context) error {
	bar := r.Things("handed over", -1)
	defer bar.Close()
	for total := r.result.Handover; ; {
		part, err := r.cluster.HandOver(c.Context)
		if err != nil {
			return fmt.Errorf("%w; the pins are in the cluster; run the command again to remove the IPFS node's own pins for them", err)
		}
		total.Taken, total.Left, total.More = total.Taken+part.Taken, part.Left, part.More
		if listed := uint64(r.result.Stored + r.result.Unchanged + len(r.result.Failed)); !part.More && listed > part.Left {
			total.Taken = max(total.Taken, listed-part.Left) // the peer also takes over its node's pins in the background, so count those too
		}
		bar.Set(int64(total.Taken))
		if !part.More || part.Taken == 0 {
			return nil
		}
	}
}

func hashOf(c api.Cid) [16]byte {
	sum := sha256.Sum256(c.Bytes())
	return [16]byte(sum[:16])
}

// lines yields the pins that the cluster lacks or has with a smaller depth.
func (r *importRun) lines() iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		number, seed := 0, maphash.MakeSeed()
		firstNames := map[[16]byte]uint64{} // hashes of the names under which the source first lists its CIDs
		for pin, err := range r.pins.Pins {
			if err != nil {
				r.mu.Lock()
				r.readErr = err
				r.mu.Unlock()
				return
			}
			if !r.deepest.Covers(pin.Options.Mode) {
				pin.Options.Mode = r.deepest
			}
			separate := false // a further name of a CID gets a record of its own
			if pin.Err == nil {
				key, name := hashOf(pin.Cid), maphash.String(seed, pin.Options.Name)
				if first, listed := firstNames[key]; listed {
					separate = pin.Options.Name != "" && name != first
				} else {
					firstNames[key] = name
				}
				if mode, known := r.existing[key]; known && mode.Covers(pin.Options.Mode) && !separate {
					r.mu.Lock()
					r.unchanged++
					if r.waiter != nil {
						r.present[key] = true
					}
					r.mu.Unlock()
					continue
				}
				r.existing[key] = pin.Options.Mode // the source may list a CID twice
			}
			number++
			line := api.BulkLine{Line: number, Cid: pin.Cid, Options: r.options.Under(pin.Options), Separate: separate}
			if err := pin.Err; err != nil || line.Options.Validate() != nil {
				line.Err = api.AsError(errors.Join(err, line.Options.Validate()))
			}
			r.mu.Lock()
			r.sent[number] = pin.Text
			r.mu.Unlock()
			if !yield(line) {
				return
			}
		}
	}
}

// store writes the pins and records the failures.
func (r *importRun) store(c *cli.Context) error {
	bar := r.Things("imported", -1)
	defer bar.Close()
	for result, err := range r.cluster.Bulk(c.Context, r.lines(), "") {
		if err != nil {
			return fmt.Errorf("%w; run the command again to continue", err)
		}
		r.mu.Lock()
		text := r.sent[result.Line]
		delete(r.sent, result.Line)
		r.result.Unchanged = r.unchanged
		r.mu.Unlock()
		if err := r.waiter.addResult(result); err != nil {
			return err
		}
		if result.Err != nil {
			r.result.Failed = append(r.result.Failed, importFailure{text, failureJSON(result.Err)})
		} else {
			r.result.Stored++
		}
		bar.Set(int64(r.result.Stored + r.result.Unchanged))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Unchanged = r.unchanged
	if r.readErr != nil {
		return fmt.Errorf("the import is incomplete; the pins read so far are stored, and running the command again skips them: %w", r.readErr)
	}
	return nil
}

// preview prints what would be stored.
func (r *importRun) preview(ctx context.Context) error {
	count, failed := 0, 0
	forecast := r.newForecast(ctx)
	for line := range r.lines() {
		count++
		if line.Err == nil {
			line.Err = forecast.refusal(ctx, line)
		}
		var err error
		switch {
		case line.Err != nil:
			failed++
			_, err = fmt.Fprintf(r.Err, "%s: %s\n", show.Name(r.sent[line.Line]), show.Sentence(line.Err.Message))
		case r.JSON:
			var data []byte
			if data, err = json.Marshal(line); err == nil {
				_, err = r.Out.Write(append(show.EscapeJSON(data), '\n'))
			}
		default:
			show.NodePin(r.Out, api.NodePin{Cid: line.Cid, Mode: line.Options.Mode, Name: line.Options.Name})
		}
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(r.Err, "%d pins would be stored; %d are already in the cluster\n", count-failed, r.unchanged)
	if failed > 0 {
		fmt.Fprintf(r.Err, "%d would fail\n", failed)
	}
	if forecast.unchecked != nil {
		r.Notef("note: the cluster did not check whether it can place the pins: %s", show.Sentence(forecast.unchecked.Error()))
	}
	if r.readErr == nil && failed > 0 {
		return api.Errorf(api.CodeInvalid, "%d of %d pins would fail; correct the errors above", failed, count+r.unchanged)
	}
	return r.readErr
}

// printSummary prints the result as text.
func (r *importRun) printSummary(w io.Writer, result importResult) {
	for _, f := range result.Failed {
		r.Notef("%s: %s", show.Name(f.Cid), show.Sentence(f.Error.Message))
	}
	fmt.Fprintf(w, "%d stored, %d already in the cluster, %d failed\n", result.Stored, result.Unchanged, len(result.Failed))
	if h := result.Handover; h != nil {
		fmt.Fprintf(w, "%d handed over to the cluster, %d remain pins of the IPFS node\n", h.Taken, h.Left)
		if h.Left > 0 || h.More {
			fmt.Fprintln(w, "The remaining pins are not in the cluster, or their holders have not fetched them yet; run the command again later.")
		}
	}
}

// isListFile reports whether the --from of import-pins names a file and not a server. A
// missing file is recognized by its name, so that it is not looked up as a host.
func isListFile(from string) bool {
	if _, err := os.Stat(from); err == nil || from == "-" {
		return true
	}
	return !strings.ContainsAny(from, ":@") && (strings.HasPrefix(from, ".") ||
		slices.Contains([]string{".csv", ".tsv", ".txt", ".json", ".jsonl", ".ndjson", ".gz", ".xlsx"}, strings.ToLower(filepath.Ext(from))))
}

// runFromFile imports the pins of a file.
func (r *importRun) runFromFile(c *cli.Context) error {
	f, err := r.openList(c, false)
	if err != nil {
		return err
	}
	defer f.Close()
	var ended atomic.Bool
	r.pins = source.Source{Name: show.Sentence(f.name), Pins: func(yield func(source.Pin, error) bool) {
		for {
			record, err := f.pins.Next()
			if err != nil {
				if ended.Store(true); !errors.Is(err, io.EOF) {
					yield(source.Pin{}, fmt.Errorf("%s: %w", f.name, err))
				}
				return
			}
			line, err := record.BulkLine()
			if err == nil && (line.Unpin || !line.Cid.Defined()) {
				err = api.Errorf(api.CodeInvalid, "only pins of CIDs can be imported; 'cluster-ctl pin add --from' resolves paths")
			}
			if err == nil {
				f.pins.WarnOfRepeat(record.Line, &api.BulkLine{Cid: line.Cid, Options: r.options.Under(line.Options)})
			}
			text := strings.TrimSpace(fmt.Sprintf("line %d %s", record.Line, line.Cid))
			if !yield(source.Pin{Cid: line.Cid, Text: text, Options: line.Options, Err: err}, nil) {
				return
			}
		}
	}}
	err = r.run(c, c.Bool("dry-run"))
	if ended.Load() {
		f.warn(&r.Screen)
	}
	return err
}
