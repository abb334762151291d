package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

func backupScheduleSetCommand(p *program) *cli.Command {
	return &cli.Command{
		Name:  "set",
		Usage: "Set the schedule, or change some of its options",
		Description: "The leader makes the backups, the first one at once, and prunes only if the schedule has a --keep option. " +
			"A new schedule needs --target and --every. Later, the options that you do not give stay as they are. " +
			"An empty target becomes a backup; if it has had one, add --clear archive.\n\n" +
			"A directory must be mounted at the same path on this machine and on every voter. " +
			"A bucket's credentials are stored on every peer, and change only when you give the target.\n\n" + targetHelp + "\n\n" +
			"Example:\n  cluster-ctl backup schedule set --target /mnt/backup --every 24h --recipients-file backup.pub --keep-daily 7",
		Flags: slices.Concat(targetFlags(),
			[]cli.Flag{&cli.DurationFlag{Name: "every", Usage: "start a backup every `DURATION`, such as 24h"}},
			recipientFlags(), retentionFlags(), []cli.Flag{
				&cli.StringSliceFlag{Name: "clear", Usage: "reset these comma-separated `OPTIONS`: " + strings.Join(api.BackupScheduleOptions(), ", ")},
				&cli.BoolFlag{Name: "replace-options", Usage: "reset every option that is not given"}}),
		Action: p.setBackupSchedule,
	}
}

// scheduleOptions returns what the flags say, apart from the target's options.
func scheduleOptions(c *cli.Context) (req api.BackupScheduleRequest, err error) {
	if namespace := c.String("namespace"); namespace != "" && namespace != api.AllNamespaces {
		return req, usagef("a backup has all namespaces; omit --namespace, or use --namespace '*'")
	}
	every := c.Duration("every")
	if c.IsSet("every") && (every < api.MinBackupInterval || every > api.MaxBackupInterval) {
		return req, usagef("--every must be between 1m and 366d, such as 24h")
	}
	req.EverySeconds, req.SkipSecrets = uint64(every/time.Second), c.Bool("skip-secrets")
	if req.Reset, err = readReset(c); err != nil {
		return req, err
	}
	for _, option := range api.BackupScheduleOptions() {
		// A flag with the value 0 clears its option. A region may come from the environment instead.
		if c.IsSet(option) && option != "s3-region" {
			req.Reset.Clear = append(req.Reset.Clear, option)
		}
	}
	if req.Recipients, err = backupRecipients(c); err != nil {
		return req, err
	}
	req.Keep, err = backupRetention(c)
	return req, err
}

// scheduleRequest returns the whole schedule that the flags make of the current one, because a leader of an
// earlier release keeps no option. It has credentials only if the target is given, or a new archive starts.
func scheduleRequest(c *cli.Context, req api.BackupScheduleRequest, current api.BackupSchedule) (api.BackupScheduleRequest, error) {
	if req.Reset.All {
		current = api.BackupSchedule{}
	}
	config, err := targetConfig(c, cmp.Or(givenTarget(c), current.Target))
	if err != nil {
		return req, err
	}
	req.Target, req.Region, req.CACert, req.BytesPerSecond = config.Location, config.Region, string(config.CACert), config.BytesPerSecond
	if givenTarget(c) != "" || slices.Contains(req.Reset.Clear, "archive") {
		req.Credentials = api.BackupCredentials{AccessKey: config.AccessKey, SecretKey: config.SecretKey, SessionToken: config.SessionToken}
	} else if req.Region == os.Getenv("AWS_REGION") || req.Region == os.Getenv("AWS_DEFAULT_REGION") { // it may be for another bucket
		req.Region = ""
	}
	if req, err = req.Over(api.BackupScheduleRequest{BackupSchedule: current}); err != nil {
		return req, usagef("--clear: %v", err)
	}
	if req.EverySeconds == 0 {
		return req, usagef("--every is required, such as 24h")
	}
	return req, nil
}

// scheduledArchive returns the ID of the archive for a schedule. It opens the target only if the command names it
// and can read it, or if the ID is unknown.
func (p *program) scheduledArchive(c *cli.Context, req api.BackupScheduleRequest, current api.BackupSchedule) (id string, err error) {
	readable := !target.IsS3(req.Target) || req.Credentials != api.BackupCredentials{}
	if req.Archive != "" && absoluteTarget(req.Target) == current.Target && (givenTarget(c) == "" || !readable) {
		return req.Archive, nil
	}
	config := target.Config{Location: req.Target, Region: req.Region, CACert: []byte(req.CACert), BytesPerSecond: req.BytesPerSecond,
		AccessKey: req.Credentials.AccessKey, SecretKey: req.Credentials.SecretKey, SessionToken: req.Credentials.SessionToken}
	var backup *archive.Archive
	decided := len(req.Recipients) > 0 || req.SkipSecrets
	if slices.Contains(req.Reset.Clear, "archive") {
		backup, err = p.openTarget(c, config, archive.Options{Create: true, Restart: true, MayCreate: func() error { return p.checkSecrets(c, decided) }})
	} else {
		backup, err = p.openOrStart(c, config, decided)
	}
	if err != nil {
		return "", err
	}
	if backup.ID() == "" {
		return "", fmt.Errorf("the backup in %s has lost its ID; run 'cluster-ctl backup verify --repair'", req.Target)
	}
	return backup.ID(), nil
}

func (p *program) setBackupSchedule(c *cli.Context) error {
	req, err := scheduleOptions(c)
	if err != nil {
		return err
	}
	p.warnOfRetention(c, req.Keep, time.Now())
	// A wrong address or token, or an older cluster, fails before the target is touched. A corrupt schedule can be replaced.
	status, err := p.cluster.BackupStatus(c.Context)
	if err != nil && (!isPeerError(err) || api.CodeOf(err) != api.CodeInternal) {
		return err
	}
	current := *cmp.Or(status.Schedule, &api.BackupSchedule{})
	if req, err = scheduleRequest(c, req, current); err != nil {
		return err
	}
	if req.Archive, err = p.scheduledArchive(c, req, current); err != nil {
		return err
	}
	req.Target = absoluteTarget(req.Target)
	status, err = p.cluster.SetBackupSchedule(c.Context, req)
	if err := printResult(&p.Screen, status, err, show.BackupStatus); err != nil {
		return err
	}
	if !target.IsS3(req.Target) && givenTarget(c) != "" {
		p.Notef("note: only the current leader was checked; mount %s on every voter, because any of them can become the leader", show.Name(req.Target))
	}
	if req.Credentials.SessionToken != "" {
		p.Notef("warning: the backups will fail when AWS_SESSION_TOKEN expires; use permanent credentials")
	}
	return nil
}
