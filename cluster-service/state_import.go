package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/daemon"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
	"github.com/holdfast-ipfs/holdfast/internal/util/cliutil"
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
			"The import first lists what was withdrawn or changed since an export. Unless you give --revert, what was withdrawn stays so, " +
			"and a pin that has changed since loses nothing to its saved options, not even its name or metadata. " +
			"The rest is imported, and the command then fails, unless you give --keep-changes.\n\n" +
			"Nothing is imported into a cluster that is more open than the exported one, unless you give --allow-open.\n\n" +
			"An export also restores its namespaces and its API tokens. If a cluster that " +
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
			&cli.BoolFlag{Name: "keep-changes", Usage: importer.KeepChangesUsage},
			&cli.StringSliceFlag{Name: "revert", Usage: importer.RevertUsage},
			&cli.BoolFlag{Name: "allow-open", Usage: importer.AllowOpenUsage},
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would be imported, and change nothing"},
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
	options := importer.Options{From: c.String("from-namespace"), Into: c.String("namespace"), Replace: c.Bool("replace"),
		RestoreTokens: c.Bool("restore-tokens"), SkipTokens: c.Bool("skip-tokens"), AllowOpen: c.Bool("allow-open"),
		Kinds: daemon.RecordKinds(), Log: p.err, Progress: p.progress("imported")}
	if options.Rules, err = importRules(c); err != nil {
		return err
	}
	if options.Choices, err = importer.ParseChoices(c.StringSlice("revert"), c.Bool("keep-changes")); err != nil {
		return err
	}
	if err := checkImportScope(c); err != nil {
		return err
	}
	in, remove, err := p.importFile(c.Args().First())
	if err != nil {
		return err
	}
	defer remove()
	i := importer.New(in, options)
	if err := checkAndSkip(i, in, c.String("skip-bad")); err != nil {
		return fmt.Errorf("%s: %w", inputName(c.Args().First()), err)
	}
	pinset, err := p.openPinset(c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, pinset.Close()) }()
	if err := i.Plan(c.Context, pinset); err != nil {
		return err
	}
	if c.Bool("dry-run") {
		showImportPlan(p.err, i)
		return nil
	}
	if question := i.RemovalQuestion(); question != "" && !c.Bool("yes") {
		if err := p.confirm(question, c.Args().First() == "-"); err != nil {
			return err
		}
	}
	if err := i.Apply(c.Context); err != nil {
		return err
	}
	return i.Shortfall()
}

func showImportPlan(w io.Writer, i *importer.Importer) {
	pins, namespaces, tokens, records := i.Planned()
	fmt.Fprintf(w, "would import %d pins, %d namespaces, %d tokens and %d records\n", pins, namespaces, tokens, records)
	if pins, records := i.Removals(); i.Replace {
		fmt.Fprintf(w, "would remove %d pins and %d records\n", pins, records)
	}
}

func checkImportScope(c *cli.Context) error {
	for _, flag := range []string{"namespace", "from-namespace"} {
		if err := api.ValidateNamespace(c.String(flag)); err != nil && c.IsSet(flag) {
			return fmt.Errorf("--%s: %w", flag, err)
		}
	}
	if c.IsSet("from-namespace") && !c.IsSet("namespace") {
		return errors.New("--from-namespace needs --namespace, which names the namespace to import into")
	}
	return nil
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
	var peers []peer.ID
	for _, text := range syntax.List(c.String("allocations")) {
		id, err := api.DecodePeer(text)
		if err != nil {
			return backup.Rules{}, fmt.Errorf("--allocations: %w", err)
		}
		peers = append(peers, id)
	}
	change, err := importer.Override(c.Int("replication-min"), c.Int("replication-max"), peers)
	return backup.Rules{Memory: backup.NewMemory(), Now: time.Now(), Unshard: c.Bool("unshard"), Part: c.Bool("part"), Change: change}, err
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

// checkAndSkip validates the input and, with --skip-bad, writes the skipped entries to that file atomically.
func checkAndSkip(i *importer.Importer, in *os.File, skipFile string) error {
	if skipFile == "" {
		return i.Check()
	}
	have, err := in.Stat()
	if err != nil {
		return err
	}
	if info, err := os.Stat(skipFile); err == nil && os.SameFile(info, have) {
		return errors.New("--skip-bad names the file being imported; choose another file")
	}
	return writeOutput(skipFile, func(out io.Writer) error { return i.CheckAndSkip(skipFile, out) })
}
