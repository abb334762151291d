package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/admin"
	"github.com/holdfast-ipfs/holdfast/internal/daemon/join"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func stateCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "state",
		Usage: "Export, import and check the pinset",
		Description: "These commands use the peer if it is running, and its data directory otherwise.\n\n" +
			"An export has one pin per line and is compatible with ipfs-cluster-service in both directions, " +
			"unless it has namespaces, API tokens, follows or publications.",
		Subcommands: []*cli.Command{{
			Name:  "export",
			Usage: "Export the pinset as one JSON object per line",
			Description: "The export is a consistent snapshot. A running peer needs a leader for it. A file is written atomically, and compressed if its name ends in .gz.\n\n" +
				"It includes namespaces with their quotas and usage, follows, publications, and the hashes of API tokens.\n\n" +
				"It has no content. To back up the cluster, use 'cluster-ctl backup schedule set'.\n\n" +
				"Example:\n  cluster-service state export --out pins.json.gz",
			Flags: []cli.Flag{dirFlag(), setFlag(),
				&cli.StringFlag{Name: "out", Aliases: []string{"file", "f"}, Value: "-", Usage: "write to `FILE` (-: standard output)"},
				&cli.StringFlag{Name: "namespace", Usage: "export only the namespace `NAME`; for the default namespace, the export contains only its pins"},
				&cli.BoolFlag{Name: "local-read", Usage: "export the peer's own pinset, which may lack recent writes; needs no leader"}},
			Action: p.withPinset(pinsetRun.export),
		}, stateImportCommand(p), {
			Name:  "check",
			Usage: "Check the pinset database for corruption",
			Description: "Compares the indexes and counters with the pins. On a stopped peer, also reads the Raft log and checks the sizes of the snapshots' files. " +
				"The exit code is 1 if a problem is found.",
			Flags:  []cli.Flag{dirFlag(), setFlag(), encFlag()},
			Action: p.withPinset(pinsetRun.check),
		}, {
			Name:        "hash",
			Usage:       "Print the hash of the pinset and its log index",
			Description: "Peers of one cluster at the same index have the same hash.",
			Flags:       []cli.Flag{dirFlag(), setFlag(), encFlag()},
			Action:      p.withPinset(pinsetRun.hash),
		}},
	}
}

// openPinset opens the pinset of the data directory, through the peer if it is running.
func (p program) openPinset(c *cli.Context) (admin.Pinset, error) {
	settings, err := p.settings(c)
	if err != nil {
		return nil, err
	}
	loaded, err := datadir.Load(c.String("dir"))
	if err != nil {
		return nil, err
	}
	restrictions := join.RestrictionsOf(settings.Config, datadir.ClusterUsers(loaded.Dir).InUse())
	return admin.OpenPinset(c.Context, loaded, admin.Replication{Min: settings.ReplicationMin, Max: settings.ReplicationMax,
		HoldVersion: settings.HoldVersion, RecordKinds: daemon.RecordKinds(), Restrictions: restrictions,
		Tags: settings.Tags, Require: settings.Require, Avoid: settings.Avoid})
}

// withPinset returns an action that opens the pinset and calls do.
func (p program) withPinset(do func(pinsetRun, *cli.Context) error) cli.ActionFunc {
	return func(c *cli.Context) (err error) {
		pinset, err := p.openPinset(c)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, pinset.Close()) }()
		return do(pinsetRun{p.streams, pinset}, c)
	}
}

// pinsetRun is one run of a command on an open pinset.
type pinsetRun struct {
	streams
	pinset admin.Pinset
}

func (o pinsetRun) export(c *cli.Context) error {
	namespace := c.String("namespace")
	if err := api.ValidateNamespace(namespace); err != nil && c.IsSet("namespace") {
		return fmt.Errorf("--namespace: %w", err)
	}
	if c.Bool("local-read") {
		o.pinset = admin.LocalRead(o.pinset)
	}
	var index uint64
	var notes []string
	var w *backup.Writer
	show := o.progress("exported")
	write := func(out io.Writer) (err error) {
		w = backup.NewWriter(out)
		if w.Closed, err = o.pinset.Closed(c.Context); err != nil {
			return err
		}
		notes, err = o.pinset.Dump(c.Context, namespace, func(at uint64) error { index = at; return nil }, func(record backup.Record) error {
			show(w.Pins, false)
			return w.WriteRecord(record)
		})
		if err != nil {
			return err // omit the end marker, so that the export does not look complete
		}
		return w.End()
	}
	var err error
	if path := c.String("out"); path == "-" {
		buffered := bufio.NewWriterSize(o.out, 64<<10)
		err = errors.Join(write(buffered), buffered.Flush())
	} else {
		err = writeOutput(path, write)
	}
	if err != nil {
		return fmt.Errorf("export: %w", err)
	}
	show(w.Pins, true)
	for _, note := range notes {
		fmt.Fprintln(o.err, "note:", note)
	}
	tenants := ""
	if w.Shards > 0 {
		tenants = fmt.Sprintf(", %d shards", w.Shards)
	}
	if w.Records > 0 {
		tenants += fmt.Sprintf(", %d records", w.Records)
	}
	if w.Namespaces+w.Tokens > 0 {
		tenants += fmt.Sprintf(", %d namespaces and %d tokens", w.Namespaces, w.Tokens)
	}
	fmt.Fprintf(o.err, "exported %d pins%s at index %d\n", w.Pins, tenants, index)
	return nil
}

func (o pinsetRun) check(c *cli.Context) error {
	answer, err := o.pinset.Check(c.Context)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("%d pins checked at index %d\n", answer.Checked, answer.Index)
	for _, problem := range answer.Problems {
		text += "problem: " + problem + "\n"
	}
	for _, note := range answer.Notes {
		text += "note: " + note + "\n"
	}
	if err := o.printResult(c, answer, text); err != nil {
		return err
	}
	if n := uint64(len(answer.Problems)) + answer.More; n > 0 {
		return fmt.Errorf("%d problems found; do not keep using this peer: remove it with 'cluster-ctl peers rm' "+
			"and join again with a new data directory (docs/operations/recovery.md)", n)
	}
	return nil
}

func (o pinsetRun) hash(c *cli.Context) error {
	answer, err := o.pinset.Hash(c.Context)
	if err != nil {
		return err
	}
	return o.printResult(c, answer, fmt.Sprintf("%s at index %d\n", answer.Hash, answer.Index))
}
