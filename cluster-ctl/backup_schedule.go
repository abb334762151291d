package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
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
