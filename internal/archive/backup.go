package archive

import (
	"context"
	"io"
	"iter"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Source is a cluster to back up.
type Source interface {
	// BackupPinset returns a gzipped export of the pinset.
	BackupPinset(ctx context.Context) (api.BackupInfo, io.ReadCloser, error)
	// BackupSecrets returns the keys and webhooks, encrypted to the recipients.
	BackupSecrets(ctx context.Context, recipients []string) (io.ReadCloser, error)
	// BackupBlocks answers each wanted block once, in any order, unless an error ends it.
	BackupBlocks(ctx context.Context, wanted []api.WantedBlock) iter.Seq2[api.SuppliedBlock, error]
}

// BackupOptions configure a backup.
type BackupOptions struct {
	// Recipients are public keys of age. The backup of a cluster that has secrets needs one, or SkipSecrets.
	Recipients  []string
	SkipSecrets bool
	Progress    func(Progress) // may be nil; it is not called concurrently
	// LocalRead accepts the pinset of a peer that cannot catch up with a leader.
	LocalRead bool
}

// ErrNoRecipient refuses a backup that would omit the cluster's secrets without being told to.
var ErrNoRecipient = api.Errorf(api.CodeInvalid, "the cluster has IPNS keys or webhooks, which are backed up only in encrypted form; "+
	"give a public key of 'age-keygen' with --recipient or --recipients-file, or leave them out with --skip-secrets")

// Progress says how far an operation is.
type Progress struct {
	Pins       uint64 // pins that a backup has begun
	Bytes      uint64 // content that has been copied or read
	TotalBytes uint64 // 0 if unknown, as in a backup
}

// Backup copies the blocks that the archive lacks, and writes a snapshot. A pin that the cluster cannot supply
// is no error: the snapshot lists it as incomplete. After an error, the next call reuses the uploaded packs.
func (a *Archive) Backup(ctx context.Context, from Source, options BackupOptions) (snapshot api.BackupSnapshot, err error) {
	if err := a.checkWritable(); err != nil {
		return snapshot, err
	}
	s, err := a.begin(ctx, adding)
	if err != nil {
		return snapshot, err
	}
	defer s.end()
	if err := s.load(ctx); err != nil {
		return snapshot, err
	}
	export, err := s.savePinset(ctx, from, options, &snapshot)
	if err != nil {
		return snapshot, err
	}
	defer export.remove()
	if err := newCopier(s, from, &snapshot, options.Progress).run(ctx, readPins(export)); err != nil {
		return snapshot, err
	}
	var used usage
	if err := s.saveIncomplete(ctx, export, &snapshot, &used); err != nil {
		return snapshot, err
	}
	if snapshot.Files.Pinset, err = s.store(ctx, export, ".ndjson.gz"); err != nil {
		return snapshot, err
	}
	if err := s.checkNeeded(ctx, snapshot, &used); err != nil {
		return snapshot, err
	}
	snapshot.Finished = a.options.Now().UTC()
	if err := a.writeSnapshot(ctx, &snapshot); err != nil {
		return snapshot, err
	}
	if err := s.checkNeeded(ctx, snapshot, &used); err != nil { // any prune from now on sees the snapshot
		return snapshot, a.markFailed(ctx, snapshot.ID, err)
	}
	return snapshot, a.markChecked(ctx, snapshot.ID)
}

// savePinset copies the export to the cache, and the secrets to the target.
func (s *session) savePinset(ctx context.Context, from Source, options BackupOptions, snapshot *api.BackupSnapshot) (export localFile, err error) {
	recipients := options.Recipients
	snapshot.Time = s.options.Now().UTC()
	var info api.BackupInfo
	err = retry(ctx, func(ctx context.Context, alive func()) (err error) {
		var body io.ReadCloser
		if info, body, err = from.BackupPinset(ctx); err != nil {
			return err
		}
		defer body.Close()
		if err := s.checkNotBehind(ctx, info, options.LocalRead); err != nil {
			return err
		}
		if info.Secrets > 0 && len(recipients) == 0 && !options.SkipSecrets {
			return ErrNoRecipient
		}
		export, err = s.slot.spool(copyFrom(readerFunc(func(p []byte) (int, error) { alive(); return body.Read(p) })))
		return err
	})
	if err != nil {
		return export, err
	}
	snapshot.Cluster, snapshot.Index, snapshot.Stale, snapshot.Secrets = info.Cluster, info.Index, info.Stale, info.Secrets
	if len(recipients) > 0 {
		snapshot.Recipients = recipients
		if snapshot.Files.Secrets, err = s.saveSecrets(ctx, from, recipients); err != nil {
			export.remove()
		}
	}
	return export, err
}

// checkNotBehind keeps the pinset of an isolated peer from becoming the latest snapshot and displacing a newer one.
func (s *session) checkNotBehind(ctx context.Context, info api.BackupInfo, localRead bool) error {
	if !info.Stale {
		return nil
	}
	if !localRead {
		return api.Errorf(api.CodeNoLeader, "the peer cannot catch up with a leader, so it may lack recent pins; "+
			"use another peer, or save what this one has with 'cluster-ctl backup run --local-read'")
	}
	all, _, err := s.readSnapshots(ctx, true)
	for _, other := range all {
		if other.Cluster == info.Cluster && other.Index > info.Index {
			return api.Errorf(api.CodeNoLeader, "the peer has no leader, and its pinset is older than snapshot %s; use another peer", other.ID)
		}
	}
	return err
}

func (s *session) saveSecrets(ctx context.Context, from Source, recipients []string) (name string, err error) {
	var sealed localFile
	err = retry(ctx, func(ctx context.Context, _ func()) error {
		body, err := from.BackupSecrets(ctx, recipients)
		if err != nil {
			return err
		}
		defer body.Close()
		sealed, err = s.slot.spool(copyFrom(body))
		return err
	})
	if err != nil {
		return "", err
	}
	defer sealed.remove()
	return s.store(ctx, sealed, ".age")
}

// saveIncomplete decides which pins are complete, from the archived links alone and by the walk that Verify uses.
func (s *session) saveIncomplete(ctx context.Context, export localFile, snapshot *api.BackupSnapshot, used *usage) error {
	list, err := s.slot.spool(func(to io.Writer) error {
		return writePins(to, func(write func(Pin) error) error {
			return survey(ctx, export, newWalker(s.catalog), used, func(pin Pin) error {
				if snapshot.Pins++; pin.Missing == nil {
					return nil
				}
				snapshot.Incomplete++
				pin.Trashed = false // only the export records it
				return write(pin)
			})
		})
	})
	if err != nil {
		return err
	}
	defer list.remove()
	snapshot.Blocks, snapshot.Bytes = used.blocks, used.bytes
	if snapshot.Incomplete > 0 {
		snapshot.Files.Incomplete, err = s.store(ctx, list, ".ndjson.gz")
	}
	return err
}

// checkNeeded fails if something that a snapshot needs was deleted or retired during the run, or if the lock has lapsed.
func (s *session) checkNeeded(ctx context.Context, snapshot api.BackupSnapshot, used *usage) error {
	sizes, err := s.listPacks(ctx)
	if err != nil {
		return err
	}
	var indexes []string
	for id := range used.packs {
		if info, _ := s.catalog.info(id); sizes[id] != info.size || info.size == 0 {
			return s.errDeleted(id.packName())
		}
		indexes = append(indexes, id.indexName())
	}
	for dir, names := range map[string][]string{indexDir: indexes, snapshotsDir: s.reused, filesDir: filesOf(snapshot)} {
		if err := s.checkPresent(ctx, dir, names); err != nil {
			return err
		}
	}
	return s.lock.check()
}
