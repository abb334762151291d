package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/archive/restore"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/parse/reported"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/importer"
)

func backupRestoreCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:      "restore",
		Usage:     "Restore the cluster, a namespace or single pins from a snapshot",
		ArgsUsage: "[SNAPSHOT]",
		Description: "SNAPSHOT is an ID from 'backup ls'; the default is the latest, if all are of one cluster. The global flag --namespace restores only that namespace. " +
			"A restore removes nothing: it adds pins with their content, and waits until they are pinned. Existing pins keep their options. " +
			"It first lists what was withdrawn or changed since the snapshot. What was withdrawn stays so, unless you give --revert. " +
			"The exit code is then 4, unless you give --keep-changes. To resume, run it again.\n\n" +
			"Nothing is restored into a cluster that is more open than the saved one, unless you give --allow-open.\n\n" +
			"A pin that is incomplete or corrupt in the snapshot, denied, or without a place does not stop the others. " +
			"It is named, and the exit code is 4.\n\n" + targetHelp + "\n\nExample:\n" +
			"  cluster-ctl backup restore --target /mnt/backup --identity key.txt --restore-tokens",
		Flags: append(targetFlags(),
			&cli.StringSliceFlag{Name: "cid", Usage: "restore only the pins of `CID`, even if it seems complete; can be repeated"},
			&cli.StringFlag{Name: "from-namespace", Usage: "with --namespace, take the pins that the snapshot has for the namespace `NAME`"},
			&cli.StringFlag{Name: "identity", TakesFile: true, Usage: "decrypt the IPNS keys and webhooks with the age or SSH private key in `FILE`"},
			&cli.BoolFlag{Name: "skip-secrets", Usage: "restore no IPNS names or webhooks"},
			&cli.BoolFlag{Name: "restore-tokens", Usage: "add the API tokens that the cluster lacks, even though they may have been revoked"},
			&cli.BoolFlag{Name: "skip-tokens", Usage: "restore no API tokens"},
			&cli.BoolFlag{Name: "keep-changes", Usage: importer.KeepChangesUsage},
			&cli.StringSliceFlag{Name: "revert", Usage: importer.RevertUsage},
			&cli.BoolFlag{Name: "allow-open", Usage: importer.AllowOpenUsage},
			&cli.BoolFlag{Name: "drill", Usage: "leave out what acts outside this cluster: IPNS names, published pinsets and webhooks"},
			&cli.BoolFlag{Name: "take-over", Usage: "the original cluster is gone: let the IPNS names and published pinsets override its records"},
			&cli.IntFlag{Name: "replication-min", Aliases: []string{"rmin"}, Usage: "override the minimum `NUMBER` of replicas (-1: every peer)"},
			&cli.IntFlag{Name: "replication-max", Aliases: []string{"rmax"}, Usage: "override the maximum `NUMBER` of replicas (-1: every peer)"},
			&cli.DurationFlag{Name: "extend-expiry", Usage: "also restore expired pins and trash entries, and let none that is restored expire within `DURATION`, such as 7d"},
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would be restored, and change nothing"},
			&cli.DurationFlag{Name: "wait-timeout", Usage: "once all content is sent, stop waiting for the holders after `DURATION` (0: no limit)"}),
		Action: p.backupRestore,
	}
}

func checkRestoreArgs(c *cli.Context) error {
	switch {
	case c.NArg() > 1:
		return usagef("expected at most one snapshot; name pins with --cid")
	case c.NArg() == 1 && strings.TrimSpace(c.Args().First()) == "":
		return usagef("the snapshot's ID is empty; omit it for the latest")
	case c.Bool("restore-tokens") && c.Bool("skip-tokens"):
		return usagef("--restore-tokens cannot be combined with --skip-tokens")
	case c.IsSet("identity") && c.Bool("skip-secrets"):
		return usagef("--identity cannot be combined with --skip-secrets")
	case c.Bool("take-over") && (c.Bool("drill") || c.Bool("skip-secrets")):
		return usagef("--take-over cannot be combined with --drill or --skip-secrets, which restore no names")
	case c.IsSet("from-namespace") && c.String("namespace") == "":
		return usagef("--from-namespace needs --namespace, which names the namespace to restore into")
	case c.IsSet("extend-expiry") && c.Duration("extend-expiry") < time.Minute:
		return usagef("--extend-expiry must be at least 1m, and longer than the restore takes")
	case c.Duration("wait-timeout") < 0:
		return usagef("--wait-timeout %s is negative", c.Duration("wait-timeout"))
	}
	if err := api.ValidateNamespace(c.String("from-namespace")); err != nil && c.IsSet("from-namespace") {
		return usagef("--from-namespace: %v", err)
	}
	return nil
}

func restoreOptions(c *cli.Context) (o restore.Options, err error) {
	if err := checkRestoreArgs(c); err != nil {
		return o, err
	}
	o = restore.Options{From: c.String("from-namespace"), Into: c.String("namespace"), SkipSecrets: c.Bool("skip-secrets"), ExtendExpiry: c.Duration("extend-expiry"),
		RestoreTokens: c.Bool("restore-tokens"), SkipTokens: c.Bool("skip-tokens"), DryRun: c.Bool("dry-run"), WaitTimeout: c.Duration("wait-timeout")}
	o.Drill, o.TakeOver, o.AllowOpen = c.Bool("drill"), c.Bool("take-over"), c.Bool("allow-open")
	if o.Choices, err = importer.ParseChoices(c.StringSlice("revert"), c.Bool("keep-changes")); err != nil {
		return o, usagef("%v", err)
	}
	for _, text := range syntax.List(strings.Join(c.StringSlice("cid"), ",")) {
		id, err := reported.Cid(text)
		if err != nil {
			return o, usagef("--cid: %v", err)
		}
		o.Cids = append(o.Cids, id)
	}
	if c.IsSet("cid") && len(o.Cids) == 0 { // as from an unset shell variable
		return o, usagef("--cid is empty; omit it to restore every pin")
	}
	if o.Change, err = importer.Override(c.Int("replication-min"), c.Int("replication-max"), nil); err != nil {
		return o, usagef("%v", err)
	}
	if c.IsSet("identity") {
		if o.Identities, err = secrets.ReadIdentities(c.String("identity")); err != nil {
			return o, usagef("--identity: %v", err)
		}
	}
	return o, nil
}

// restoreReport is the outcome of a restore.
type restoreReport struct {
	Snapshot string `json:"snapshot"`
	DryRun   bool   `json:"dry_run,omitempty"`
	restore.Summary
}

func (p *program) backupRestore(c *cli.Context) error {
	options, err := restoreOptions(c)
	if err != nil {
		return err
	}
	if options.DryRun {
		p.warnOfUnused(c, "with --dry-run", "wait-timeout")
	}
	opened, err := p.openArchive(c)
	if err != nil {
		return err
	}
	snapshot, err := opened.Find(c.Context, cmp.Or(c.Args().First(), "latest"))
	if err != nil {
		return err
	}
	reader, err := opened.Read(c.Context, snapshot)
	if err != nil {
		return err
	}
	defer reader.Close()
	display := &restoreDisplay{program: p, bar: &show.Progress{}}
	options.Log, options.Failure = display, display.failure
	if p.Draws() && !options.DryRun {
		options.Progress, options.Waiting = display.progress("restored", p.Bytes), display.progress("pinned", p.Things)
	}
	fmt.Fprintf(display, "snapshot %s of %s\n", snapshot.ID, snapshot.Time.UTC().Format("2006-01-02 15:04:05 UTC"))
	if snapshot.Secrets > 0 && snapshot.Files.Secrets == "" && options.WantsSecrets() {
		all, _ := opened.Snapshots(c.Context) // only for a hint
		return fmt.Errorf("nothing was changed: %s; add --skip-secrets to restore the rest", omittedSecrets(snapshot, all))
	}
	options.Now, options.Written, options.DistinctBytes = p.now(c), snapshot.Time, snapshot.Bytes
	summary, err := restore.Run(c.Context, reader, p.cluster.In(api.AllNamespaces), options)
	display.bar.Close()
	if errors.Is(err, restore.ErrWaitTimeout) {
		return &waitTimeoutError{err.Error()}
	}
	if err != nil && p.JSON { // there is no report, and the plan was not printed
		for _, change := range summary.Changes {
			_ = show.JSON(p.Err, change) // there is nowhere to report a write error
		}
	}
	if err := printResult(&p.Screen, restoreReport{snapshot.ID, options.DryRun, summary}, err, writeRestoreReport); err != nil {
		return err
	}
	return restoreOutcome(summary)
}

// restoreOutcome returns an error if a restore that has run to its end has left something out.
func restoreOutcome(summary restore.Summary) error {
	var problems []string
	if summary.Failures > 0 {
		problems = append(problems, english.Plural(int(summary.Failures), "item", "")+" named above cannot be restored completely")
	}
	if summary.Shortfall != nil {
		problems = append(problems, summary.Shortfall.Error())
	}
	if problems == nil {
		return nil
	}
	return &incompleteBackupError{strings.Join(problems, "; "), exitIncomplete}
}

// omittedSecrets describes a snapshot without secrets. all are the snapshots, oldest first.
func omittedSecrets(snapshot api.BackupSnapshot, all []api.BackupSnapshot) string {
	text := fmt.Sprintf("the snapshot was made without --recipient, so it lacks the cluster's %d IPNS names and webhooks", snapshot.Secrets)
	for _, other := range slices.Backward(all) {
		if other.Cluster == snapshot.Cluster && other.Files.Secrets != "" {
			return text + "; the newest snapshot with secrets is " + other.ID
		}
	}
	return text
}

func writeRestoreReport(w io.Writer, r restoreReport) {
	verb := "restored"
	if r.DryRun {
		verb = "would restore"
	}
	fmt.Fprintf(w, "%s %d of %d pins: %d with %s of content, %d whose content the cluster has\n", verb, r.Pinned+r.Complete,
		r.Pins, r.Pinned, humanize.IBytes(r.Bytes), r.Complete)
	if r.Skipped > 0 {
		fmt.Fprintf(w, "skipped pins: %d; they or their namespace were withdrawn since the snapshot\n", r.Skipped)
	}
	if r.Namespaces+r.Tokens+r.Records+r.Secrets > 0 {
		fmt.Fprintf(w, "namespaces: %d, tokens: %d, records: %d, IPNS names and webhooks: %d\n", r.Namespaces, r.Tokens, r.Records, r.Secrets)
	}
	if r.Standby > 0 {
		fmt.Fprintf(w, "IPNS names on standby: %d; newer records of the original cluster win, and published pinsets are not updated. "+
			"If that cluster is gone, repeat the command with --take-over\n", r.Standby)
	}
	if r.Trashed > 0 {
		fmt.Fprintf(w, "pins in a trash: %d; 'cluster-ctl namespace ls' shows whose, and 'cluster-ctl trash restore --namespace NAME' pins them again\n", r.Trashed)
	}
	if r.Expired > 0 {
		fmt.Fprintf(w, "expired pins in the snapshot: %d; --extend-expiry restores such pins\n", r.Expired)
	}
	if r.Trees > 0 {
		fmt.Fprintf(w, "MFS trees: %d; find them with 'cluster-ctl pin ls --name-prefix \"files of\"', and copy each with 'ipfs files cp /ipfs/CID /restored'\n", r.Trees)
	}
}

// restoreDisplay shows the notes, failures and progress of a restore on stderr.
type restoreDisplay struct {
	*program
	bar   *show.Progress
	label string // of bar
}

// Write prints a note, except with --enc json.
func (d *restoreDisplay) Write(text []byte) (int, error) {
	if d.JSON {
		return len(text), nil
	}
	return len(text), d.bar.Aside(func() error { _, err := d.Err.Write(text); return err })
}

func (d *restoreDisplay) failure(f api.RestoreFailure) {
	if d.JSON {
		_ = show.JSON(d.Err, f) // there is nowhere to report a write error
		return
	}
	text := f.Message
	if f.Cid.Defined() && !strings.HasPrefix(text, f.Cid.String()) {
		text = f.Cid.String() + ": " + text
	}
	if f.Namespace != "" {
		text = "namespace " + f.Namespace + ": " + text
	}
	fmt.Fprintln(d, show.Sentence(text))
}

// progress returns a function that draws a bar in place of the one before.
func (d *restoreDisplay) progress(label string, newBar func(string, int64) *show.Progress) func(done, total uint64) {
	return func(done, total uint64) {
		if d.label != label {
			d.bar.Close()
			d.bar, d.label = newBar(label, cmp.Or(int64(total), -1)), label
		}
		d.bar.Set(int64(done))
	}
}
