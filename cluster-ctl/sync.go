package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/internal/dirsync"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/content/filetree"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// A large tree is most of the heap, which Go would let grow to twice that. For a small one, frequent collections only cost time.
const (
	largeSyncBlocks    = 100_000
	largeSyncGCPercent = 20
)

func syncCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "sync",
		Usage:     "Upload a directory's changes; with --publish, publish a site",
		ArgsUsage: "PATH",
		Description: "Pins a directory or file as the newest version of --name, with the CID that 'add -r' gives. It sends only the blocks that " +
			"the earlier versions lack. Those are unpinned once the new one has enough copies, or earlier if they are unpublished or look broken and the quota needs their room; " +
			"pins that sync did not make are never changed. " +
			"The options stay with the name, and a later run changes only those that it gives; --ignore adds a rule. " +
			"--publish, --force and --expire-in apply to one run. To resume an interrupted run, repeat the command.\n\n" +
			"Examples:\n  cluster-ctl sync ./site --name www\n  cluster-ctl sync ./site --name www --keep 3 --publish www\n" +
			"  cluster-ctl sync --list --name www",
		Flags: slices.Concat([]cli.Flag{
			&cli.StringFlag{Name: "name", Aliases: []string{"n"}, Usage: "`NAME` of the versions and of their pins (required)"},
			&cli.BoolFlag{Name: "list", Usage: "list the versions of --name, newest first, and its options; takes no PATH"},
		}, syncFlags()),
		Action: p.sync,
	})
}

// syncFlags returns the flags that do not apply to --list.
func syncFlags() []cli.Flag {
	return slices.Concat([]cli.Flag{
		&cli.IntFlag{Name: "keep", Value: 1, DefaultText: "as before, at first 1", Usage: "keep the newest `NUMBER` versions, counting this one (0: all)"},
		&cli.BoolFlag{Name: "force", Usage: "publish, and unpin older versions, even if they are protected or the source looks empty, unbuilt, much smaller or partly written"},
		&cli.StringFlag{Name: "publish", Usage: "point the IPNS name with this `LABEL` to the new version; see 'name create'"},
		&cli.BoolFlag{Name: "dry-run", Usage: "change nothing; show the CID, the bytes to send, the versions to unpin, and why the run would fail"},
	}, flagsNamed(addFlags(), "quieter", "hidden", "ignore", "ignore-rules-path", "wait", "wait-timeout"),
		pinFlags("name", "mode", "max-depth", "r", "max-size", "shard", "shard-size", "erasure"),
		flagsNamed(dagFlags(), dirsync.FormatFlags...), resetFlags())
}

func flagsNamed(flags []cli.Flag, names ...string) []cli.Flag {
	return slices.DeleteFunc(flags, func(flag cli.Flag) bool { return !slices.Contains(names, flag.Names()[0]) })
}

func (p *program) syncOptions(c *cli.Context) (o dirsync.Options, err error) {
	o = dirsync.Options{Hidden: c.Bool("hidden"), Keep: c.Int("keep"), Force: c.Bool("force"), Publish: c.String("publish"), DryRun: c.Bool("dry-run")}
	o.Verify = c.Bool("wait") || c.IsSet("wait-timeout")
	given, err := oneArg(c, "directory or file")
	switch {
	case c.NArg() == 2 && strings.Contains(c.Args().Get(1), "://"):
		return o, usagef("%s uploads to the cluster and takes no destination; try 'cluster-ctl sync DIR --name NAME'", c.Command.HelpName)
	case err != nil:
		return o, err
	case c.String("name") == "":
		return o, usagef("%s needs --name, by which it finds the previous version", c.Command.HelpName)
	case p.CSV:
		return o, usagef("%s has CSV output only with --list; use --enc text or --enc json", c.Command.HelpName)
	case o.Keep < 0:
		return o, usagef("invalid --keep %d; give the number of versions, or 0 for all", o.Keep)
	case c.IsSet("publish") && o.Publish == "":
		return o, usagef("--publish is empty; give a label from 'cluster-ctl name ls'")
	case isStream(given):
		return o, usagef("%s reads files twice, so it cannot read the pipe %q; use 'cluster-ctl add'", c.Command.HelpName, given)
	}
	if _, err = os.Stat(given); err == nil { // EvalSymlinks takes an empty path for the working directory
		o.Path, err = filepath.EvalSymlinks(given)
	}
	if err != nil {
		return o, usagef("cannot sync: %v", err)
	}
	o.Settle, o.Writers = syncSettle, &filetree.Writers{}
	if o.Params, err = p.dagParamsFor(c, "unixfs"); err != nil {
		return o, err
	}
	if err := ops.CheckSyncMetadata(o.Params.Metadata); err != nil {
		return o, usagef("%v", err)
	}
	if err := o.CheckFormat(); err != nil {
		return o, usagef("cannot sync: %v", err)
	}
	return o, nil
}

func (p *program) sync(c *cli.Context) error {
	if c.Bool("list") {
		return p.listSyncVersions(c)
	}
	options, err := p.syncOptions(c)
	if err != nil {
		return err
	}
	rules, err := p.recallSyncOptions(c, &options)
	if err != nil {
		return err
	}
	options.Ignore, options.Include = rules.Ignores, rules.Includes
	quiet := c.Bool("quieter")
	done := p.showSync(&options, quiet)
	result, err := dirsync.Run(c.Context, p.cluster, options)
	done()
	if _, refused := errors.AsType[dirsync.RefusedError](err); refused {
		return usagef("%v", err)
	}
	if err != nil && c.Err() != nil && !options.DryRun {
		return fmt.Errorf("%w; repeat the command to resume the sync", context.Cause(c.Context))
	}
	if !p.JSON {
		for _, warning := range result.Warnings {
			p.warn(warning)
		}
	}
	p.warn(result.DotFiles)
	p.warnOfRules(rules)
	text := printSync
	if quiet {
		text = func(w io.Writer, r dirsync.Result) { fmt.Fprintln(w, r.Cid) }
	}
	if errors.Is(err, dirsync.ErrWouldFail) {
		return both(err, show.One(&p.Screen, result, text))
	}
	if err := printResult(&p.Screen, result, err, text); err != nil || options.DryRun || !options.Verify {
		return err
	}
	added := addRun{program: p, last: api.AddedOutput{Cid: result.Cid}}
	return added.waitForRoot(c.Context, waitOptions{target: api.StatusPinned, wait: true, timeout: c.Duration("wait-timeout")})
}

// showSync makes a run show its progress, its retries and its waits, until done is called.
func (p *program) showSync(options *dirsync.Options, quiet bool) (done func()) {
	progress := syncProgress{screen: &p.Screen, bar: &show.Progress{}}
	note := func(print func()) {
		if !p.JSON {
			_ = progress.bar.Aside(func() error { print(); return nil })
		}
	}
	waiting := &silence{notify: func() { note(func() { p.Notef(silenceNotice) }) }}
	options.Asking = waiting.restart
	options.Progress = func(now dirsync.Progress) {
		if waiting.stop(); now.Sending { // the update may replace the bar
			defer waiting.restart()
		}
		if now.Blocks == largeSyncBlocks && os.Getenv("GOGC") == "" {
			debug.SetGCPercent(largeSyncGCPercent)
		}
		if !quiet && p.Draws() {
			progress.update(now)
		}
	}
	options.Retrying = func(cause error) {
		waiting.stop()
		progress.total = 0 // the count goes back, which needs a new bar
		note(func() { p.warn(retryNotice(cause)) })
	}
	return func() {
		waiting.stop()
		progress.bar.Close()
	}
}

// retryNotice omits that the outcome of a broken request is unknown, because the run finds that out itself.
func retryNotice(cause error) string {
	var network *net.OpError
	if errors.As(cause, &network) {
		return fmt.Sprintf("the connection failed (%v); retrying", network.Err)
	}
	return fmt.Sprintf("retrying after: %v", cause)
}

// syncProgress draws one bar for reading and one for sending.
type syncProgress struct {
	screen *show.Screen
	bar    *show.Progress
	total  int64 // of bar; -1 while reading
}

func (s *syncProgress) update(now dirsync.Progress) {
	label, total := "read "+humanize.IBytes(now.Done), int64(-1)
	if now.Sending { // a full bar would disappear, although the peers have yet to confirm and a part may be sent again
		label, total = "sent "+humanize.IBytes(now.Done)+" of "+humanize.IBytes(now.Total), int64(now.Total)+1
	}
	if total != s.total {
		s.bar.Close()
		s.bar, s.total = s.screen.Bytes(label, total), total
	}
	s.bar.Describe(label)
	s.bar.Set(int64(now.Done))
}

func printSync(w io.Writer, r dirsync.Result) {
	synced, updated, published, retired := "synced", "updated", "published", "retired"
	if r.DryRun {
		synced, updated, published, retired = "would sync", "would update", "would publish", "would retire"
	}
	note := ""
	switch {
	case r.NewBytes > 0: // also if the cluster had lost the same version
	case r.OptionsChanged:
		synced, note = updated, "; only the pin options differ"
	case r.Cid == r.Previous:
		synced = "unchanged"
	}
	fmt.Fprintf(w, "%s %s %s\n%s new, %s reused%s\n", synced, r.Cid, show.Name(r.Name), humanize.IBytes(r.NewBytes), humanize.IBytes(r.ReusedBytes), note)
	if r.Published != "" {
		fmt.Fprintln(w, published, show.Name(r.Published))
	}
	for _, old := range r.Retired {
		fmt.Fprintln(w, retired, old)
	}
}
