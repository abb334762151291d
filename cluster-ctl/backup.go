package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/urfave/cli/v2"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/cluster-ctl/show"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/secrets"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
	"github.com/holdfast-ipfs/holdfast/internal/parse/textfile"
)

func backupCommand(p *program) *cli.Command {
	return group("backup", "Back up the cluster on a schedule, and restore it",
		backupRunCommand(p), backupLsCommand(p), backupVerifyCommand(p), backupPruneCommand(p), backupRestoreCommand(p),
		backupScheduleCommand(p), backupStatusCommand(p))
}

// targetHelp belongs in the description of a command that has targetFlags.
const targetHelp = "The target is a directory of this machine, or s3:https://HOST[:PORT]/BUCKET[/PREFIX]. A bucket's credentials are " +
	"read from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN."

// targetFlags returns the flags that targetConfig and openArchive read.
func targetFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "target", EnvVars: []string{"CLUSTER_CTL_BACKUP_TARGET"}, TakesFile: true,
			Usage: "the backup's `LOCATION`: a directory, or s3:https://HOST/BUCKET[/PREFIX] (required)"},
		&cli.StringFlag{Name: "s3-region", EnvVars: []string{"AWS_REGION", "AWS_DEFAULT_REGION"}, Usage: "the bucket's `REGION`"},
		&cli.StringFlag{Name: "s3-cacert", TakesFile: true, Usage: "also trust the certificates in `FILE` for the S3 server"},
		&cli.StringFlag{Name: "limit-rate", Usage: "transfer at most `SIZE` per second to and from the target, such as 10MiB"},
		&cli.StringFlag{Name: "cache-dir", EnvVars: []string{"CLUSTER_CTL_BACKUP_CACHE"}, TakesFile: true, DefaultText: "holdfast/backup in the user's cache directory",
			Usage: "keep temporary files and a copy of the backup's indexes in `DIR`"},
	}
}

var errNoTarget = usagef("--target or CLUSTER_CTL_BACKUP_TARGET is required: a directory, or s3:https://HOST/BUCKET; " +
	"'cluster-ctl backup status' shows the target of the schedule")

func givenTarget(c *cli.Context) string { return strings.TrimSpace(c.String("target")) }

// targetConfig returns what the flags and the environment say about a location.
func targetConfig(c *cli.Context, location string) (config target.Config, err error) {
	secret := func(name string) string { return strings.TrimSpace(os.Getenv(name)) }
	if config.Location = location; location == "" {
		return config, errNoTarget
	}
	if text := c.String("limit-rate"); text != "" {
		if config.BytesPerSecond, err = syntax.Size(strings.TrimSuffix(text, "/s")); err != nil {
			return config, usagef("--limit-rate: %v", err)
		}
	}
	if !target.IsS3(config.Location) {
		return config, nil
	}
	config.Region = strings.TrimSpace(c.String("s3-region"))
	config.AccessKey, config.SecretKey, config.SessionToken = secret("AWS_ACCESS_KEY_ID"), secret("AWS_SECRET_ACCESS_KEY"), secret("AWS_SESSION_TOKEN")
	if path := c.String("s3-cacert"); path != "" {
		if config.CACert, err = textfile.ReadPEM(path); err != nil {
			return config, usagef("--s3-cacert: %v", err)
		}
	}
	return config, nil
}

func (p *program) warnOfUnusedTargetFlags(c *cli.Context, config target.Config) {
	if !target.IsS3(config.Location) {
		p.warnOfUnused(c, "on a directory", "s3-region", "s3-cacert")
	}
}

// openArchive opens the existing backup that targetFlags name.
func (p *program) openArchive(c *cli.Context) (*archive.Archive, error) {
	config, err := targetConfig(c, givenTarget(c))
	if err != nil {
		return nil, err
	}
	return p.openTarget(c, config, archive.Options{})
}

// openTarget adds the cache and the warnings to options.
func (p *program) openTarget(c *cli.Context, config target.Config, options archive.Options) (*archive.Archive, error) {
	p.warnOfUnusedTargetFlags(c, config)
	opened, err := target.Open(config)
	if err != nil {
		return nil, usagef("--target: %v", err)
	}
	warn := func(text string) { p.Notef("warning: %s", show.Sentence(text)) }
	cache, err := backupCacheDir(c.String("cache-dir"))
	if err != nil && c.String("cache-dir") != "" {
		warn(err.Error() + ". The default cache is used")
		cache, err = backupCacheDir("")
	}
	if err != nil {
		return nil, err
	}
	options.Cache, options.Warn = cache, warn
	return archive.Open(c.Context, opened, options)
}

// openOrStart is like openTarget, but an empty target becomes a backup, unless it is known to have had one.
// decided says that the backup has a recipient or skips the secrets.
func (p *program) openOrStart(c *cli.Context, config target.Config, decided bool) (*archive.Archive, error) {
	return p.openTarget(c, config, archive.Options{Create: true, MayCreate: func() error {
		status, _ := p.cluster.BackupStatus(c.Context) // a backup must work without a leader; the cache still guards the target
		if status.Schedule == nil || status.Schedule.Target != absoluteTarget(config.Location) {
			return p.checkSecrets(c, decided)
		}
		return fmt.Errorf("%s had the backup of the schedule and is now empty; check that its disk is mounted. "+
			"To start a new backup there, run 'cluster-ctl backup schedule set --clear archive'", status.Schedule.Target)
	}})
}

// checkSecrets keeps a backup that will be refused from starting an archive.
func (p *program) checkSecrets(c *cli.Context, decided bool) error {
	if decided {
		return nil
	}
	info, export, err := p.cluster.BackupPinset(c.Context)
	if err != nil {
		return nil // the backup, or the leader, checks again
	}
	if _ = export.Close(); info.Secrets > 0 {
		return archive.ErrNoRecipient
	}
	return nil
}

// absoluteTarget returns a location as a schedule has it. A peer refuses a path that stays relative.
func absoluteTarget(location string) string {
	if path, err := filepath.Abs(location); err == nil && location != "" && !target.IsS3(location) {
		return path
	}
	return location
}

// backupCacheDir expands a leading ~, which a shell leaves in quotes and after "=".
func backupCacheDir(given string) (string, error) {
	if given == "" {
		cache, err := os.UserCacheDir()
		if err != nil {
			return "", usagef("there is no cache directory (%v); name one with --cache-dir", err)
		}
		return filepath.Join(cache, "holdfast", "backup"), nil
	}
	if target.IsS3(given) || strings.Contains(given, "://") {
		return "", usagef("--cache-dir cannot be a URL; give a directory of this machine")
	}
	rest, inHome := strings.CutPrefix(given, "~")
	if !inHome {
		return given, nil
	}
	home, err := os.UserHomeDir()
	if err != nil || rest != "" && !os.IsPathSeparator(rest[0]) {
		return "", usagef("--cache-dir %q: the shell did not expand ~; give the full path", given)
	}
	return filepath.Join(home, rest), nil
}

// recipientFlags returns the flags that backupRecipients reads.
func recipientFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringSliceFlag{Name: "recipient", Usage: "include the keys and webhooks, encrypted to this age or SSH public `KEY`; can be repeated"},
		&cli.StringFlag{Name: "recipients-file", TakesFile: true, Usage: "like --recipient, for each line of `FILE`"},
		&cli.BoolFlag{Name: "skip-secrets", Usage: "leave out the keys and webhooks; a cluster that has any needs this or a recipient"},
	}
}

func backupRecipients(c *cli.Context) (keys []string, err error) {
	for _, key := range c.StringSlice("recipient") {
		keys = append(keys, strings.TrimSpace(key))
	}
	if c.IsSet("recipients-file") {
		text, err := textfile.ReadFile(c.String("recipients-file"))
		if err != nil {
			return nil, usagef("--recipients-file: %v", err)
		}
		given := len(keys)
		for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
			line, _, _ = strings.Cut(strings.TrimPrefix(line, "Public key:"), "#") // as age-keygen prints it
			if line = strings.TrimSpace(line); line != "" {
				keys = append(keys, line)
			}
		}
		if len(keys) == given {
			return nil, usagef("--recipients-file: the file has no public key; 'age-keygen -y KEYFILE' prints one")
		}
	}
	if len(keys) == 0 {
		return nil, nil
	}
	if c.Bool("skip-secrets") {
		return nil, usagef("--skip-secrets cannot be combined with a recipient")
	}
	if _, err := secrets.ParseRecipients(keys); err != nil {
		return nil, usagef("%v", err)
	}
	return keys, nil
}

// retentionFlags returns the flags that backupRetention reads.
func retentionFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{Name: "keep-last", Usage: "keep the newest `N` snapshots"},
		&cli.StringFlag{Name: "keep-daily", Usage: "keep the newest snapshot of each of `N` days (UTC) that have one"},
		&cli.StringFlag{Name: "keep-weekly", Usage: "keep the newest snapshot of each of `N` weeks (UTC) that have one"},
		&cli.StringFlag{Name: "keep-monthly", Usage: "keep the newest snapshot of each of `N` months (UTC) that have one"},
		&cli.StringFlag{Name: "keep-within", Usage: "keep the snapshots made within `DURATION` before the newest, such as 30d"},
	}
}

func backupRetention(c *cli.Context) (keep api.BackupRetention, err error) {
	count := func(flag string) uint32 {
		n, invalid := decimalFlag(c, flag, 0)
		err = cmp.Or(err, invalid)
		return n
	}
	keep = api.BackupRetention{Last: count("keep-last"), Daily: count("keep-daily"), Weekly: count("keep-weekly"), Monthly: count("keep-monthly")}
	if err == nil && c.IsSet("keep-within") {
		keep.Within, err = parseKeepWithin(c.String("keep-within"))
	}
	return keep, err
}

// decimalFlag reads a number from a string flag, because a cli.UintFlag takes 010 for 8. It still accepts
// the other notations of that flag, such as 0x10.
func decimalFlag(c *cli.Context, flag string, unset uint32) (uint32, error) {
	if !c.IsSet(flag) {
		return unset, nil
	}
	text := strings.TrimSpace(c.String(flag))
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		n, err = strconv.ParseUint(text, 0, 64)
	}
	if err != nil {
		return 0, usagef("--%s: expected a decimal integer such as 7, not %q", flag, c.String(flag))
	}
	return uint32(min(n, math.MaxUint32)), nil
}

// byteProgress returns a bar that appears at the first report, which tells the total.
func (p *program) byteProgress(label string) (report func(archive.Progress), done func()) {
	var bar *show.Progress
	return func(progress archive.Progress) {
			if bar == nil {
				bar = p.Bytes(label, cmp.Or(int64(progress.TotalBytes), -1))
			}
			if progress.Pins > 0 {
				bar.Describe(show.Number(progress.Pins) + " pins, " + label + " " + humanize.IBytes(progress.Bytes))
			}
			bar.Set(int64(progress.Bytes))
		}, func() {
			if bar != nil {
				bar.Close()
			}
		}
}
