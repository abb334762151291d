package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/admin"
	"github.com/holdfast-ipfs/holdfast/internal/backup"
	"github.com/holdfast-ipfs/holdfast/internal/storage/datadir"
)

func stateCommand(p program) *cli.Command {
	return &cli.Command{
		Name:  "state",
		Usage: "back up, restore and check the pinset",
		Description: "Works with the peer of the folder while it runs, and on its files while it does not.\n" +
			"The files hold one pin a line, as those of ipfs-cluster-service do: either program reads the other's.",
		Subcommands: []*cli.Command{{
			Name:        "export",
			Usage:       "write every pin as a line of JSON",
			Description: "All pins are of one moment. A file appears whole or not at all; one whose name ends in .gz is compressed.",
			Flags: []cli.Flag{dirFlag(), setFlag(),
				&cli.StringFlag{Name: "out", Aliases: []string{"file", "f"}, Value: "-", Usage: "`FILE` to write; - is standard output"}},
			Action: p.onPinset(opened.export),
		}, stateImportCommand(p), {
			Name:        "check",
			Usage:       "compare indexes and counters with the pins, and read log and snapshots of a stopped peer",
			Description: "The exit code is 1 when something is wrong.",
			Flags:       []cli.Flag{dirFlag(), setFlag(), encFlag()},
			Action:      p.onPinset(opened.check),
		}, {
			Name:        "hash",
			Usage:       "print a hash of the pinset and the log index that it is of",
			Description: "Peers of one cluster at the same index have the same hash.",
			Flags:       []cli.Flag{dirFlag(), setFlag(), encFlag()},
			Action:      p.onPinset(opened.hash),
		}},
	}
}

func encFlag() *cli.StringFlag {
	return &cli.StringFlag{Name: "enc", Value: "text", Usage: "text or json"}
}

// pinset opens the pinset of the folder.
func (p program) pinset(c *cli.Context) (admin.Pinset, error) {
	settings, err := p.settings(c)
	if err != nil {
		return nil, err
	}
	loaded, err := datadir.Load(c.String("dir"))
	if err != nil {
		return nil, err
	}
	return admin.OpenPinset(c.Context, loaded, admin.Replication{Min: settings.ReplicationMin, Max: settings.ReplicationMax, HoldVersion: settings.HoldVersion})
}

// onPinset opens the pinset for a command that takes no arguments.
func (p program) onPinset(do func(opened, *cli.Context) error) cli.ActionFunc {
	return func(c *cli.Context) (err error) {
		if err := noArguments(c); err != nil {
			return err
		}
		pinset, err := p.pinset(c)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, pinset.Close()) }()
		return do(opened{p.streams, pinset}, c)
	}
}

// opened is a pinset that a command works on.
type opened struct {
	streams
	pinset admin.Pinset
}

func (o opened) export(c *cli.Context) error {
	var index, pins uint64
	var notes []string
	show := o.progress("exported")
	write := func(out io.Writer) (err error) {
		w := backup.NewWriter(out)
		notes, err = o.pinset.Dump(c.Context, func(at uint64) error { index = at; return nil }, func(pin api.Pin) error {
			show(w.Pins, false)
			return w.Write(pin)
		})
		pins = w.Pins
		if err != nil {
			return err // the export must not look whole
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
	show(pins, true)
	for _, note := range notes {
		fmt.Fprintln(o.err, "note:", note)
	}
	fmt.Fprintf(o.err, "exported %d pins at index %d\n", pins, index)
	return nil
}

func (o opened) check(c *cli.Context) error {
	answer, err := o.pinset.Check(c.Context)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("%d pins checked at index %d\n", answer.Checked, answer.Index)
	for _, problem := range answer.Problems {
		text += "wrong: " + problem + "\n"
	}
	for _, note := range answer.Notes {
		text += "note: " + note + "\n"
	}
	if err := o.answer(c, answer, text); err != nil {
		return err
	}
	if n := uint64(len(answer.Problems)) + answer.More; n > 0 {
		return fmt.Errorf("%d problems found; do not go on with this peer: remove it from its cluster with 'cluster-ctl peers rm' and join again with a new folder (docs/operations/backup.md)", n)
	}
	return nil
}

func (o opened) hash(c *cli.Context) error {
	answer, err := o.pinset.Hash(c.Context)
	if err != nil {
		return err
	}
	return o.answer(c, answer, fmt.Sprintf("%s at index %d\n", answer.Hash, answer.Index))
}
