package schedule

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/archive"
	"github.com/holdfast-ipfs/holdfast/internal/archive/target"
)

// Archiver is the Engine of a peer. It writes only to an archive that exists and has the schedule's ID,
// and so never to the mount point of an absent disk or to another directory of the peer.
type Archiver struct {
	Source func() archive.Source
	Cache  string // directory
	Wall   func() time.Time
	Logger *slog.Logger
}

func (a Archiver) open(ctx context.Context, req api.BackupScheduleRequest) (*archive.Archive, target.Target, error) {
	to, err := target.Open(target.Config{Location: req.Target, Region: req.Region, CACert: []byte(req.CACert), BytesPerSecond: req.BytesPerSecond,
		AccessKey: req.Credentials.AccessKey, SecretKey: req.Credentials.SecretKey, SessionToken: req.Credentials.SessionToken})
	if err != nil {
		return nil, nil, err
	}
	if !target.IsS3(req.Target) && !filepath.IsAbs(req.Target) {
		return nil, nil, fmt.Errorf("the backup target %s is a relative path; give the full path", to)
	}
	opened, err := archive.Open(ctx, to, archive.Options{Cache: a.Cache, Now: a.Wall,
		Warn: func(text string) { a.Logger.Warn("problem in the backup", "detail", text) }})
	switch {
	case err != nil:
		return nil, nil, err
	case opened.ID() == "":
		err = fmt.Errorf("the backup in %s has lost its ID; run 'cluster-ctl backup verify --repair', and set the schedule again", to)
	case opened.ID() != req.Archive:
		err = fmt.Errorf("%s has another backup than the one for which the schedule was set; mount that one, or set the schedule again", to)
	default:
		return opened, to, nil
	}
	return nil, nil, err
}

// Check implements Engine.
func (a Archiver) Check(ctx context.Context, req api.BackupScheduleRequest) error {
	_, to, err := a.open(ctx, req)
	if err != nil {
		return err
	}
	probe := target.TemporaryName()
	if err := to.Put(ctx, probe, strings.NewReader(""), 0); err != nil {
		return err
	}
	if err := to.Delete(ctx, probe); err != nil && req.Keep != (api.BackupRetention{}) {
		return err // only a prune needs the right to delete
	}
	return nil
}

// Backup implements Engine.
func (a Archiver) Backup(ctx context.Context, req api.BackupScheduleRequest, progress func(archive.Progress)) (api.BackupSnapshot, error) {
	opened, _, err := a.open(ctx, req)
	if err != nil {
		return api.BackupSnapshot{}, err
	}
	// A customer's first key must not stop the backups of all content. The status reports a snapshot without the secrets.
	return opened.Backup(ctx, a.Source(), archive.BackupOptions{Recipients: req.Recipients, SkipSecrets: true, Progress: progress})
}

// Prune implements Engine.
func (a Archiver) Prune(ctx context.Context, req api.BackupScheduleRequest, cluster string, progress func(archive.Progress)) error {
	if cluster == "" { // which would select the snapshots of every cluster
		return errors.New("the last snapshot names no cluster; run 'cluster-ctl backup schedule run'")
	}
	opened, _, err := a.open(ctx, req)
	if err != nil {
		return err
	}
	result, err := opened.Prune(ctx, archive.PruneOptions{Keep: req.Keep, Cluster: cluster, Progress: progress, Unattended: true})
	if err == nil {
		a.Logger.Info("pruned the backup", "removed", len(result.Removed), "kept", result.Kept, "freed_bytes", result.FreedBytes)
	}
	return err
}
