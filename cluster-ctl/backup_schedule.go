package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/util/backoff"
)

func backupScheduleCommand(p *program) *cli.Command {
	return group("schedule", "Let the cluster make backups by itself (recommended)", backupScheduleSetCommand(p),
		&cli.Command{
			Name:  "run",
			Usage: "Start a scheduled backup now",
			Description: "The leader makes it, after the one in progress if there is one.\n\n" +
				"With --wait, the exit code is 4 if the snapshot lacks content that no peer has. It is 1 if the backup fails, " +
				"or if its snapshot may lack content or pins because peers were unreachable.",
			Flags:  []cli.Flag{&cli.BoolFlag{Name: "wait", Usage: "wait until the backup has ended"}},
			Action: p.runBackupSchedule,
		},
		&cli.Command{
			Name:        "rm",
			Usage:       "Remove the schedule",
			Description: "A scheduled backup in progress stops. The snapshots stay in the target.",
			Action:      func(c *cli.Context) error { return p.cluster.RemoveBackupSchedule(c.Context) },
		})
}

func backupScheduleSetCommand(p *program) *cli.Command {
	flags := append(targetFlags(), &cli.DurationFlag{Name: "every", Usage: "start a backup every `DURATION`, such as 24h (required)"})
	return &cli.Command{
		Name:  "set",
		Usage: "Set or replace the schedule",
		Description: "The leader makes the backups, the first one at once, and prunes only if a --keep flag is given. " +
			"The flags replace all earlier settings. An empty target becomes a backup.\n\n" +
			"A directory must be mounted at the same path on this machine and on every voter. " +
			"A bucket's credentials are stored on every peer.\n\n" + targetHelp + "\n\n" +
			"Example:\n  cluster-ctl backup schedule set --target /mnt/backup --every 24h --keep-daily 7",
		Flags:  append(append(flags, recipientFlags()...), retentionFlags()...),
		Action: p.setBackupSchedule,
	}
}

// scheduleRequest returns what the flags say, which is all but the ID of the archive.
func scheduleRequest(c *cli.Context) (req api.BackupScheduleRequest, err error) {
	if namespace := c.String("namespace"); namespace != "" && namespace != api.AllNamespaces {
		return req, usagef("a backup has all namespaces; omit --namespace, or use --namespace '*'")
	}
	config, err := targetConfig(c)
	if err != nil {
		return req, err
	}
	if _, err := target.Open(config); err != nil {
		return req, usagef("--target: %v", err)
	}
	every := c.Duration("every")
	if every < api.MinBackupInterval || every > api.MaxBackupInterval {
		return req, usagef("--every must be between 1m and 366d, such as 24h")
	}
	req.BackupSchedule = api.BackupSchedule{Target: config.Location, EverySeconds: uint64(every / time.Second), Region: config.Region,
		CACert: string(config.CACert), BytesPerSecond: config.BytesPerSecond}
	req.Credentials = api.BackupCredentials{AccessKey: config.AccessKey, SecretKey: config.SecretKey, SessionToken: config.SessionToken}
	if !target.IsS3(req.Target) {
		if req.Target, err = filepath.Abs(req.Target); err != nil {
			return req, err
		}
	}
	if req.Recipients, err = backupRecipients(c); err != nil {
		return req, err
	}
	req.Keep, err = backupRetention(c)
	return req, err
}

func (p *program) setBackupSchedule(c *cli.Context) error {
	req, err := scheduleRequest(c)
	if err != nil {
		return err
	}
	p.warnOfRetention(c, req.Keep, time.Now())
	// A wrong address or token, or an older cluster, fails before the target is touched. A corrupt schedule can be replaced.
	if _, err := p.cluster.BackupStatus(c.Context); err != nil && (!isPeerError(err) || api.CodeOf(err) != api.CodeInternal) {
		return err
	}
	backup, err := p.openArchive(c, true)
	if err != nil {
		return err
	}
	if req.Archive = backup.ID(); req.Archive == "" {
		return fmt.Errorf("the backup in %s has lost its ID; run 'cluster-ctl backup verify --repair'", req.Target)
	}
	status, err := p.cluster.SetBackupSchedule(c.Context, req)
	if err := printResult(&p.Screen, status, err, show.BackupStatus); err != nil {
		return err
	}
	if !target.IsS3(req.Target) {
		p.Notef("note: only the current leader was checked; mount %s on every voter, because any of them can become the leader", show.Name(req.Target))
	}
	if len(req.Recipients) == 0 {
		p.Notef("note: without --recipient, the snapshots lack the keys of IPNS names and the webhooks")
	}
	if req.Credentials.SessionToken != "" {
		p.Notef("warning: the backups will fail when AWS_SESSION_TOKEN expires; use permanent credentials")
	}
	return nil
}

func (p *program) runBackupSchedule(c *cli.Context) error {
	status, err := p.cluster.RunBackupSchedule(c.Context)
	if err != nil || !c.Bool("wait") {
		return printResult(&p.Screen, status, err, show.BackupStatus)
	}
	status, err = p.awaitBackup(c.Context, status)
	switch err := printResult(&p.Screen, status, err, show.BackupStatus); {
	case err != nil:
		return err
	case status.Schedule == nil:
		return errors.New("the schedule was removed before the backup ended")
	case status.Error != "":
		return errors.New("the backup failed: " + status.Error)
	case status.Last != nil && status.Last.Incomplete > 0:
		return &incompleteBackupError{fmt.Sprintf("the snapshot has incomplete pins (%d); 'cluster-ctl backup ls --incomplete %s' lists them",
			status.Last.Incomplete, status.Last.ID), exitIncomplete}
	}
	return nil
}

// awaitBackup waits until no backup is pending, also across a change of leader.
func (p *program) awaitBackup(ctx context.Context, status api.BackupStatus) (api.BackupStatus, error) {
	report, done := p.byteProgress("copied")
	defer done()
	for delay := backoff.New(100*time.Millisecond, time.Second); status.Pending; {
		if !delay.Wait(ctx) {
			return status, ctx.Err()
		}
		now, err := p.cluster.BackupStatus(ctx)
		if err != nil && !isTransient(err) {
			return status, err
		} else if err == nil {
			status = now
		}
		if run := status.Running; run != nil {
			report(archive.Progress{Pins: run.Pins, Bytes: run.Bytes})
		}
	}
	return status, nil
}

func backupStatusCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "status",
		Usage: "Show the schedule, its last snapshot and its progress",
		Flags: watchFlags(),
		Action: func(c *cli.Context) error {
			return p.watch(c, func(to *show.Screen) error {
				status, err := p.cluster.BackupStatus(c.Context)
				return printResult(to, status, err, show.BackupStatus)
			})
		},
	}
}
