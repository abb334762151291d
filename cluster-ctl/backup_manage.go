package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
)

func backupLsCommand(p *program) *cli.Command {
	return p.withCSV(&cli.Command{
		Name:      "ls",
		Usage:     "List the snapshots, oldest first, or the pins of one",
		ArgsUsage: "[SNAPSHOT]",
		Description: "SNAPSHOT is 'latest', an ID, its beginning, or its last part. --namespace selects among the pins. The command needs " +
			"no cluster.\n\n" + targetHelp + "\n\nExample:\n  cluster-ctl backup ls --target /mnt/backup latest",
		Flags:  append(targetFlags(), &cli.BoolFlag{Name: "incomplete", Usage: "list only the pins whose content the snapshot does not have in full"}),
		Action: p.backupLs,
	})
}

func (p *program) backupLs(c *cli.Context) error {
	if c.NArg() > 1 || c.NArg() == 0 && c.Bool("incomplete") {
		return usagef("expected one snapshot, such as 'latest'")
	}
	backup, err := p.openArchive(c)
	if err != nil {
		return err
	}
	if c.NArg() == 0 {
		all, err := backup.Snapshots(c.Context)
		return printSlice(&p.Screen, append([]api.BackupSnapshot{}, all...), err, show.SnapshotListing())
	}
	snapshot, err := backup.Find(c.Context, c.Args().First())
	if err != nil {
		return err
	}
	namespace := c.String("namespace")
	return show.List(&p.Screen, func(yield func(archive.Pin, error) bool) {
		for pin, err := range backup.Pins(c.Context, snapshot, c.Bool("incomplete")) {
			selected := namespace == "" || namespace == api.AllNamespaces || namespace == pin.Namespace ||
				namespace == api.DefaultNamespace && pin.Namespace == ""
			if (selected || err != nil) && !yield(pin, err) {
				return
			}
		}
	}, show.ArchivedPinListing())
}

func backupVerifyCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "verify",
		Usage: "Check that every snapshot can be restored",
		Description: "Reads the entire backup, checks each block against its CID, and names the damaged files and the pins that they " +
			"affect. The exit code is 1 if anything is damaged. The command needs no cluster.\n\n" +
			"After --repair, the next 'backup run' copies the lost blocks again if the cluster still has them, which also makes " +
			"the older snapshots complete.\n\n" + targetHelp + "\n\nExample:\n  cluster-ctl backup verify --target /mnt/backup",
		Flags: append(targetFlags(),
			&cli.BoolFlag{Name: "quick", Usage: "check only the snapshots, the indexes and the sizes of the packs"},
			&cli.BoolFlag{Name: "repair", Usage: "replace each damaged pack by one with its intact blocks"},
			&cli.StringFlag{Name: "identity", TakesFile: true, Usage: "also check that the private key in `FILE` decrypts the keys and webhooks"}),
		Action: p.backupVerify,
	}
}

func (p *program) backupVerify(c *cli.Context) error {
	options := archive.VerifyOptions{Quick: c.Bool("quick"), Repair: c.Bool("repair")}
	undecrypted := 0
	if c.IsSet("identity") {
		identities, err := secrets.ReadIdentities(c.String("identity"))
		if err != nil {
			return usagef("--identity: %v", err)
		}
		options.Decrypt = func(sealed io.Reader) error {
			_, err := secrets.Open(sealed, identities)
			if err != nil {
				undecrypted++
			}
			return err
		}
	}
	backup, err := p.openArchive(c)
	if err != nil {
		return err
	}
	var done func()
	options.Progress, done = p.byteProgress("checked")
	report, err := backup.Verify(c.Context, options)
	done()
	if err := printResult(&p.Screen, report, err, show.BackupReport); err != nil {
		return err
	}
	switch {
	case report.Snapshots == 0:
		return errors.New("the backup has no snapshot, so nothing can be restored; 'cluster-ctl backup run' makes one")
	case report.Sound():
		if options.Quick && !p.JSON {
			p.Notef("note: --quick reads no content, so it does not find corrupt blocks")
		}
		return nil
	case slices.ContainsFunc(report.Faults, func(f archive.Fault) bool { return !f.Repaired }):
		return errors.New("the backup is damaged; check the target's disk, then run 'cluster-ctl backup verify --repair' and 'cluster-ctl backup run'")
	case slices.ContainsFunc(report.Damaged, func(d archive.DamagedSnapshot) bool { return d.Lost > 0 }):
		return errors.New("snapshots lack content; 'cluster-ctl backup run' copies what the cluster still has, " +
			"and 'cluster-ctl backup prune --forget SNAPSHOT' removes a snapshot that stays damaged")
	case undecrypted > 0:
		return errors.New("the key of --identity does not open every snapshot; 'cluster-ctl --enc json backup ls' shows their recipients")
	}
	return errors.New("snapshots have unusable files; make a new one with 'cluster-ctl backup run', " +
		"and remove one that stays damaged with 'cluster-ctl backup prune --forget SNAPSHOT'")
}

func backupPruneCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "prune",
		Usage: "Remove old snapshots and the content that only they need",
		Description: "A snapshot stays if any --keep flag selects it, if it is the newest of its cluster or the newest with keys, " +
			"or if it may have the last complete version of a pin. The flags count each " +
			"cluster's snapshots separately. Without them and --forget, all snapshots stay, and only what interrupted runs left " +
			"is removed. The command needs no cluster, and cannot run beside a backup.\n\n" + targetHelp +
			"\n\nExample:\n  cluster-ctl backup prune --target /mnt/backup --keep-daily 7 --keep-monthly 12",
		Flags: slices.Concat(targetFlags(), retentionFlags(), []cli.Flag{
			&cli.StringSliceFlag{Name: "forget", Usage: "remove `SNAPSHOT`, even if it is the newest; can be repeated"},
			&cli.StringFlag{Name: "max-unused", DefaultText: fmt.Sprint(archive.DefaultMaxUnused),
				Usage: "leave up to `PERCENT` of unneeded content to avoid rewriting packs; 0 erases all of it"},
			&cli.BoolFlag{Name: "dry-run", Usage: "show what would be removed"}}),
		Action: p.backupPrune,
	}
}

func (p *program) backupPrune(c *cli.Context) error {
	if namespace := c.String("namespace"); namespace != "" && namespace != api.AllNamespaces {
		return usagef("a snapshot has all namespaces; omit --namespace, or use --namespace '*'")
	}
	maxUnused, err := decimalFlag(c, "max-unused", archive.DefaultMaxUnused)
	if err != nil {
		return err
	}
	keep, err := backupRetention(c)
	if err != nil {
		return err
	}
	p.warnOfRetention(c, keep, time.Now())
	backup, err := p.openArchive(c)
	if err != nil {
		return err
	}
	report, done := p.byteProgress("rewritten")
	result, err := backup.Prune(c.Context, archive.PruneOptions{Keep: keep, Forget: c.StringSlice("forget"), MaxUnused: new(uint(maxUnused)),
		DryRun: c.Bool("dry-run"), Progress: report})
	done()
	if err != nil {
		return fmt.Errorf("prune: %w", err)
	}
	return show.One(&p.Screen, result, func(w io.Writer, r archive.PruneResult) { show.Pruned(w, r, c.Bool("dry-run")) })
}
