package main

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
)

func backupRunCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "run",
		Usage: "Make a snapshot of all pins and their content",
		Description: "Copies only the blocks that the target lacks, so an interrupted run resumes when it is repeated. An empty target " +
			"becomes a backup, unless it has had one. The command needs the scope admin.\n\n" +
			"Content is not encrypted. The keys of IPNS names and the webhooks are, so a cluster that has any needs a recipient or --skip-secrets.\n\n" +
			"If the cluster cannot supply all blocks of a pin, the snapshot is saved all the same, and the exit code is 4, or 5 if a peer that did not answer may have them.\n\n" +
			targetHelp + "\n\nExample:\n  cluster-ctl backup run --target /mnt/backup --recipients-file backup-key.pub",
		Flags:  append(targetFlags(), recipientFlags()...),
		Action: p.backupRun,
	}
}

// incompleteBackupError reports a snapshot that was saved, or restored, with incomplete pins.
type incompleteBackupError struct {
	message  string
	exitCode int
}

func (e *incompleteBackupError) Error() string { return e.message }

func (p *program) backupRun(c *cli.Context) error {
	if namespace := c.String("namespace"); namespace != "" && namespace != api.AllNamespaces {
		return usagef("a backup has all namespaces; omit --namespace, or use --namespace '*'")
	}
	recipients, err := backupRecipients(c)
	if err != nil {
		return err
	}
	config, err := targetConfig(c, givenTarget(c))
	if err != nil {
		return err
	}
	for _, err := range p.cluster.BackupBlocks(c.Context, nil) { // fails at once for a wrong address or token, before the target is touched
		if err != nil {
			return err
		}
	}
	if _, err := p.cluster.Count(c.Context, api.PinFilter{}); err != nil { // and so does a peer without a leader
		return err
	}
	backup, err := p.openOrStart(c, config, len(recipients) > 0 || c.Bool("skip-secrets"))
	if err != nil {
		return err
	}
	report, done := p.byteProgress("copied")
	snapshot, err := backup.Backup(c.Context, p.cluster, archive.BackupOptions{Recipients: recipients, SkipSecrets: c.Bool("skip-secrets"),
		Progress: report, LocalRead: c.Bool("local-read")})
	done()
	if err == archive.ErrNoRecipient {
		return err
	} else if err != nil {
		return fmt.Errorf("the backup did not finish, and the next run reuses the packs that were uploaded: %w", err)
	}
	if err := show.One(&p.Screen, snapshot, show.SavedSnapshot); err != nil {
		return err
	}
	if snapshot.Stale {
		p.Notef("warning: the peer has no leader, so the snapshot may lack the latest changes")
	}
	return p.reportIncomplete(c.Context, backup, snapshot)
}

// reportIncomplete names the first incomplete pins of a snapshot, and returns an error if there are any.
func (p *program) reportIncomplete(ctx context.Context, backup *archive.Archive, snapshot api.BackupSnapshot) error {
	const maxNamed = 10
	if snapshot.Incomplete == 0 {
		return nil
	}
	named, trashed := 0, false
	for pin, err := range backup.Pins(ctx, snapshot, true) {
		if named++; err != nil || named > maxNamed || p.JSON { // the command in the message reports the error
			break
		}
		show.ArchivedPin(p.Err, pin)
		trashed = trashed || pin.Trashed
	}
	cause, code := "no peer has the missing blocks, as when a pin is still being fetched", exitIncomplete
	if snapshot.Unreachable > 0 {
		cause, code = "some peers did not answer; run the backup again when 'cluster-ctl peers ls' shows them", exitUnreachable
	} else if trashed {
		cause += "; 'cluster-ctl trash purge' removes an entry of a trash that you do not need"
	}
	return &incompleteBackupError{fmt.Sprintf("the snapshot has %s: %s. 'cluster-ctl backup ls --incomplete %s' lists them",
		english.Plural(int(snapshot.Incomplete), "incomplete pin", ""), cause, snapshot.ID), code}
}
