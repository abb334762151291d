package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/source"
)

func importPinsCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "import-pins",
		Usage: "bring the pins of a Kubo or of a pinning service into the cluster",
		Description: "With --from, the peers fetch the content from there; let the old side run until 'cluster-ctl status'\n" +
			"says that all is pinned. With --from-node, the pins are those that the asked peer's IPFS node brought along\n" +
			"('cluster-service init --ipfs-repo'): that peer has the content already, and holds them if it can.\n" +
			"Names and metadata are kept; the flags say the rest. What the cluster keeps already stays as it is, so an\n" +
			"import that was interrupted is finished by the same command.",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "from", Usage: "`URL` of the RPC API of a Kubo, such as http://127.0.0.1:5001, or of a pinning service; or a file as for 'pin add --from'"},
			partFlag(),
			&cli.StringFlag{Name: "from-token", EnvVars: []string{"CLUSTER_IMPORT_TOKEN"}, Usage: "access `TOKEN` for it"},
			&cli.BoolFlag{Name: "include-failed", Usage: "also import the pins that a pinning service calls failed"},
			&cli.BoolFlag{Name: "from-node", Usage: "the pins of the asked peer's own IPFS node"},
			&cli.BoolFlag{Name: "dry-run", Usage: "only show what would be pinned; with --enc json as lines for 'cluster-ctl pin add --from'"},
		}, pinFlags("mode", "max-size")),
		Action: func(c *cli.Context) error {
			if err := noArgs(c); err != nil {
				return err
			}
			options, err := pinOptions(c)
			if err != nil {
				return err
			}
			options.Mode = "" // each pin has its own
			run := &importRun{program: p, options: options, there: map[[16]byte]api.PinMode{}, sent: map[int]string{}, result: imported{Failed: []importFailed{}}}
			switch {
			case c.Bool("from-node") == c.IsSet("from"):
				return usagef("say where the pins are: --from URL, or --from-node")
			case c.Bool("from-node") && strings.Contains(c.String("host"), ","):
				return usagef("--from-node is about the node of one peer; name that one alone with --host")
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

// importRun is one run of the command.
type importRun struct {
	*program
	pins    source.Source
	options api.PinOptions
	there   map[[16]byte]api.PinMode // what the cluster keeps, by a hash of the CID

	mu        sync.Mutex
	sent      map[int]string // CIDs of lines without a result
	unread    error          // why the source could not be read to its end
	unchanged int

	result imported
}

// imported is what became of the pins.
type imported struct {
	Stored    int            `json:"stored"`
	Unchanged int            `json:"unchanged"` // the cluster kept them already
	Failed    []importFailed `json:"failed"`
	Handover  *api.Handover  `json:"handover,omitempty"` // with --from-node
}

type importFailed struct {
	Cid   string    `json:"cid"` // as the source has it
	Error errorJSON `json:"error"`
}

// fromURL makes a Kubo or a pinning service the source. With the asked peer's own node, which
// may run elsewhere, each import would find pins there that the last one has led to.
func (r *importRun) fromURL(c *cli.Context) (err error) {
	options := source.Options{Token: c.String("from-token"), IncludeFailed: c.Bool("include-failed"),
		Notify: func(text string) { fmt.Fprintln(r.Err, "note:", show.Sentence(text)) }}
	if r.pins, err = source.OpenWith(c.Context, c.String("from"), options); err != nil || r.pins.Node == "" {
		return err
	}
	id, err := r.cluster.ID(c.Context)
	if err == nil && id.IPFS.ID.String() == r.pins.Node {
		return usagef("%s is the IPFS node of the asked peer: --from-node brings its pins", c.String("from"))
	}
	return err
}

// fromNode makes the asked peer's node the source, and that peer a holder of its pins.
func (r *importRun) fromNode(c *cli.Context) error {
	id, err := r.cluster.ID(c.Context)
	if err != nil {
		return err
	}
	if len(r.options.UserAllocations) == 0 {
		r.options.UserAllocations = []peer.ID{id.ID}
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
		r.there[hashOf(pin.Cid)] = pin.Mode
	}
	if dry {
		return r.show()
	}
	err := r.store(c)
	if r.result.Handover != nil && err == nil {
		err = r.handOver(c)
	}
	if told := show.One(&r.Screen, r.result, r.tell); told != nil || err != nil {
		return errors.Join(err, told)
	}
	if n := len(r.result.Failed); n > 0 {
		return api.Errorf(api.CodeInvalid, "%d of %d pins failed", n, n+r.result.Stored+r.result.Unchanged)
	}
	return nil
}

// handOver has the node leave its pins to the cluster, until all were looked at, or
// those that come first are not kept by the cluster yet.
func (r *importRun) handOver(c *cli.Context) error {
	bar := r.Things("left to the cluster", -1)
	defer bar.Close()
	for total := r.result.Handover; ; {
		part, err := r.cluster.HandOver(c.Context)
		if err != nil {
			return fmt.Errorf("%w; the pins are in the cluster, repeat the command to have the IPFS node leave them to it", err)
		}
		total.Taken, total.Left, total.More = total.Taken+part.Taken, part.Left, part.More
		if listed := uint64(r.result.Stored + r.result.Unchanged + len(r.result.Failed)); !part.More && listed > part.Left {
			total.Taken = max(total.Taken, listed-part.Left) // the peer hands pins over by itself, too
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

// lines are the pins that the cluster does not keep yet, or not as much of.
func (r *importRun) lines() iter.Seq[api.BulkLine] {
	return func(yield func(api.BulkLine) bool) {
		number := 0
		for pin, err := range r.pins.Pins {
			if err != nil {
				r.mu.Lock()
				r.unread = err
				r.mu.Unlock()
				return
			}
			if pin.Err == nil {
				key := hashOf(pin.Cid)
				if mode, known := r.there[key]; known && mode.Covers(pin.Options.Mode) {
					r.mu.Lock()
					r.unchanged++
					r.mu.Unlock()
					continue
				}
				r.there[key] = pin.Options.Mode // it may come again
			}
			number++
			line := api.BulkLine{Line: number, Cid: pin.Cid, Options: r.options.Under(pin.Options)}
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

// store pins them, and remembers what failed.
func (r *importRun) store(c *cli.Context) error {
	bar := r.Things("imported", -1)
	defer bar.Close()
	for result, err := range r.cluster.Bulk(c.Context, r.lines(), "") {
		if err != nil {
			return fmt.Errorf("%w; repeat the command to go on", err)
		}
		r.mu.Lock()
		text := r.sent[result.Line]
		delete(r.sent, result.Line)
		r.result.Unchanged = r.unchanged
		r.mu.Unlock()
		if result.Err != nil {
			r.result.Failed = append(r.result.Failed, importFailed{text, failureJSON(result.Err)})
		} else {
			r.result.Stored++
		}
		bar.Set(int64(r.result.Stored + r.result.Unchanged))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.result.Unchanged = r.unchanged
	if r.unread != nil {
		return fmt.Errorf("the import is not complete; what was read is stored, and a repeat skips it: %w", r.unread)
	}
	return nil
}

// show prints what would be stored.
func (r *importRun) show() error {
	count, failed := 0, 0
	for line := range r.lines() {
		count++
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
	fmt.Fprintf(r.Err, "%d pins would be stored; the cluster keeps %d already\n", count-failed, r.unchanged)
	if failed > 0 {
		fmt.Fprintf(r.Err, "%d would fail\n", failed)
	}
	return r.unread
}

// tell writes the result for people.
func (r *importRun) tell(w io.Writer, result imported) {
	for _, f := range result.Failed {
		fmt.Fprintf(r.Err, "%s: %s\n", show.Name(f.Cid), show.Sentence(f.Error.Message))
	}
	fmt.Fprintf(w, "%d stored, %d kept by the cluster already, %d failed\n", result.Stored, result.Unchanged, len(result.Failed))
	if h := result.Handover; h != nil {
		fmt.Fprintf(w, "%d are left to the cluster alone, %d stay pins of the IPFS node\n", h.Taken, h.Left)
		if h.Left > 0 || h.More {
			fmt.Fprintln(w, "These are not kept by the cluster, or by peers that have not fetched them yet: repeat the command later.")
		}
	}
}
