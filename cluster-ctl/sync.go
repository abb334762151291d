package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/dirsync"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
)

// A large tree is most of the heap, which Go would let grow to twice that. For a small one, frequent collections only cost time.
const (
	largeSyncBlocks    = 100_000
	largeSyncGCPercent = 20
)

func syncCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "sync",
		Usage:     "Upload what changed in a directory, and replace its previous version",
		ArgsUsage: "PATH",
		Description: "Pins a directory or file as the newest version of --name, with the CID that 'add -r' gives. It sends only the blocks that " +
			"the earlier versions lack. Those are unpinned once the new one has enough copies; pins that sync did not make are never changed. " +
			"Each version has the pin options of its own run. To resume an interrupted run, repeat the command.\n\n" +
			"Examples:\n  cluster-ctl sync ./site --name website\n  cluster-ctl sync ./site --name website --keep 3 --publish www",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "`NAME` of the versions and of their pins (required)"},
			&cli.IntFlag{Name: "keep", Value: 1, Usage: "keep the newest `NUMBER` versions, counting this one (0: all)"},
			&cli.BoolFlag{Name: "force", Usage: "unpin older versions even if they are protected, or the directory has no files"},
			&cli.StringFlag{Name: "publish", Usage: "point the IPNS name with this `LABEL` to the new version; see 'name create'"},
			&cli.BoolFlag{Name: "dry-run", Usage: "change nothing; show the CID, the bytes to send and the versions to unpin"},
		}, flagsNamed(addFlags(), "quieter", "hidden", "wait", "wait-timeout"), pinFlags("name", "mode", "max-depth", "r", "max-size"),
			flagsNamed(dagFlags(), "layout", "chunker", "raw-leaves", "cid-version", "hash")),
		Action: p.sync,
	}
}

func flagsNamed(flags []cli.Flag, names ...string) []cli.Flag {
	return slices.DeleteFunc(flags, func(flag cli.Flag) bool { return !slices.Contains(names, flag.Names()[0]) })
}

func (p *program) syncOptions(c *cli.Context) (o dirsync.Options, err error) {
	o = dirsync.Options{Hidden: c.Bool("hidden"), Keep: c.Int("keep"), Force: c.Bool("force"), Publish: c.String("publish"), DryRun: c.Bool("dry-run")}
	given, err := oneArg(c, "directory or file")
	switch {
	case err != nil:
		return o, err
	case c.String("name") == "":
		return o, usagef("%s needs --name, by which it finds the previous version", c.Command.HelpName)
	case o.Keep < 0:
		return o, usagef("invalid --keep %d; give the number of versions, or 0 for all", o.Keep)
	case c.IsSet("publish") && o.Publish == "":
		return o, usagef("--publish is empty; give a label from 'cluster-ctl name ls'")
	case isStream(given):
		return o, usagef("%s reads files twice, so it cannot read a pipe; use 'cluster-ctl add'", c.Command.HelpName)
	}
	if _, err = os.Stat(given); err == nil { // EvalSymlinks takes an empty path for the working directory
		o.Path, err = filepath.EvalSymlinks(given)
	}
	if err != nil {
		return o, usagef("cannot sync: %v", err)
	}
	o.Params, err = p.dagParamsFor(c, "unixfs")
	return o, err
}

func (p *program) sync(c *cli.Context) error {
	options, err := p.syncOptions(c)
	if err != nil {
		return err
	}
	progress := syncProgress{screen: &p.Screen, bar: &show.Progress{}}
	quiet := c.Bool("quieter")
	options.Progress = func(now dirsync.Progress) {
		if now.Blocks == largeSyncBlocks && os.Getenv("GOGC") == "" {
			debug.SetGCPercent(largeSyncGCPercent)
		}
		if !quiet {
			progress.update(now)
		}
	}
	options.Retrying = func(cause error) {
		if !p.JSON {
			_ = progress.bar.Aside(func() error { p.warn(fmt.Sprintf("retrying after: %v", cause)); return nil })
		}
	}
	result, err := dirsync.Run(c.Context, p.cluster, options)
	progress.bar.Close()
	if errors.Is(err, dirsync.ErrEmpty) {
		return usagef("%v", err)
	}
	if !p.JSON {
		for _, warning := range result.Warnings {
			p.warn(warning)
		}
	}
	text := printSync
	if quiet {
		text = func(w io.Writer, r dirsync.Result) { fmt.Fprintln(w, r.Cid) }
	}
	if err := printResult(&p.Screen, result, err, text); err != nil || options.DryRun || !c.Bool("wait") && !c.IsSet("wait-timeout") {
		return err
	}
	added := addRun{program: p, last: api.AddedOutput{Cid: result.Cid}}
	return added.waitForRoot(c.Context, waitOptions{target: api.StatusPinned, wait: true, timeout: c.Duration("wait-timeout")})
}

// syncProgress draws one bar for reading and one for sending.
type syncProgress struct {
	screen *show.Screen
	bar    *show.Progress
	total  int64 // of bar; -1 while reading
}

func (s *syncProgress) update(now dirsync.Progress) {
	label, total := "read", int64(-1)
	if now.Sending {
		label, total = "sent", max(1, int64(now.Total))
	}
	if total != s.total {
		s.bar.Close()
		s.bar, s.total = s.screen.Bytes(label, total), total
	}
	s.bar.Set(int64(now.Done))
}

func printSync(w io.Writer, r dirsync.Result) {
	synced, published, retired := "synced", "published", "retired"
	if r.DryRun {
		synced, published, retired = "would sync", "would publish", "would retire"
	}
	if r.Cid == r.Previous {
		synced = "unchanged"
	}
	fmt.Fprintf(w, "%s %s %s\n%s new, %s reused\n", synced, r.Cid, show.Name(r.Name), humanize.IBytes(r.NewBytes), humanize.IBytes(r.ReusedBytes))
	if r.Published != "" {
		fmt.Fprintln(w, published, show.Name(r.Published))
	}
	for _, old := range r.Retired {
		fmt.Fprintln(w, retired, old)
	}
}
