package api

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/holdfast-ipfs/holdfast/internal/parse/syntax"
)

// BackupScheduleSince is the command version from which every member runs a backup schedule when it leads.
const BackupScheduleSince uint32 = 14

// The limits of the time between scheduled backups.
const (
	MinBackupInterval = time.Minute
	MaxBackupInterval = 366 * 24 * time.Hour
)

// BackupSchedule makes the leader back up the cluster's content regularly.
type BackupSchedule struct {
	Target       string `json:"target"`        // an absolute path on the leader, or s3:https://HOST[:PORT]/BUCKET[/PREFIX]
	Archive      string `json:"archive"`       // the ID in the target's holdfast-backup.json; the leader writes to no other
	EverySeconds uint64 `json:"every_seconds"` // time from the start of one backup to that of the next

	Region         string          `json:"region,omitempty"`           // of the bucket
	CACert         string          `json:"ca_cert,omitempty"`          // further trusted certificates, as PEM
	Recipients     []string        `json:"recipients,omitempty"`       // public keys to which the secrets are encrypted
	SkipSecrets    bool            `json:"skip_secrets,omitempty"`     // omit the secrets; a cluster that has any needs this or a recipient
	BytesPerSecond uint64          `json:"bytes_per_second,omitempty"` // bandwidth limit; 0 means none
	Keep           BackupRetention `json:"keep,omitzero"`              // without it nothing is pruned
}

// Every returns the time between backups.
func (s BackupSchedule) Every() time.Duration { return time.Duration(s.EverySeconds) * time.Second }

// Validate checks what needs no knowledge of targets and keys. Errors have code invalid.
func (s BackupSchedule) Validate() error {
	switch {
	case s.Target == "" || s.Archive == "":
		return Errorf(CodeInvalid, "a backup schedule needs a target and the ID of its archive; 'cluster-ctl backup schedule set' creates one")
	case s.EverySeconds < uint64(MinBackupInterval.Seconds()) || s.EverySeconds > uint64(MaxBackupInterval.Seconds()):
		return Errorf(CodeInvalid, "the time between backups is %d s; use between a minute and 366 days", s.EverySeconds)
	case s.SkipSecrets && len(s.Recipients) > 0:
		return Errorf(CodeInvalid, "a schedule cannot both have recipients and skip the secrets; give one of them")
	case s.Keep.Within < 0:
		return Errorf(CodeInvalid, "the time for which snapshots are kept is negative; use a positive one")
	}
	return nil
}

// BackupCredentials give access to a bucket. No response contains them.
type BackupCredentials struct {
	AccessKey    string `json:"access_key,omitempty"`
	SecretKey    string `json:"secret_key,omitempty"`
	SessionToken string `json:"session_token,omitempty"`
}

// Format implements fmt.Formatter.
func (BackupCredentials) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "(secret)") }

// BackupScheduleRequest sets the backup schedule. An option that has its zero value stays as it is.
type BackupScheduleRequest struct {
	BackupSchedule
	Credentials BackupCredentials `json:"credentials,omitzero"`

	Reset Reset `json:"-"` // of BackupScheduleOptions
}

// BackupScheduleOptions returns the names that BackupScheduleRequest.Reset can clear.
func BackupScheduleOptions() []string { return slices.Sorted(maps.Keys(new(BackupSchedule).resets())) }

func (s *BackupSchedule) resets() map[string]func() {
	return map[string]func(){
		"archive":      func() { s.Archive = "" },
		"recipient":    func() { s.Recipients = nil },
		"skip-secrets": func() { s.SkipSecrets = false },
		"s3-region":    func() { s.Region = "" },
		"s3-cacert":    func() { s.CACert = "" },
		"limit-rate":   func() { s.BytesPerSecond = 0 },
		"keep":         func() { s.Keep = BackupRetention{} },
		"keep-last":    func() { s.Keep.Last = 0 },
		"keep-daily":   func() { s.Keep.Daily = 0 },
		"keep-weekly":  func() { s.Keep.Weekly = 0 },
		"keep-monthly": func() { s.Keep.Monthly = 0 },
		"keep-within":  func() { s.Keep.Within = 0 },
	}
}

// Over returns r with the options of the current schedule that it neither gives nor clears. A recipient and
// SkipSecrets replace each other, and credentials stay only with their target. Errors have code invalid.
func (r BackupScheduleRequest) Over(current BackupScheduleRequest) (BackupScheduleRequest, error) {
	if r.Reset.All {
		current = BackupScheduleRequest{}
	}
	for _, option := range r.Reset.Clear {
		reset, known := current.resets()[option]
		if !known {
			return r, Errorf(CodeInvalid, "cannot clear %.40q; use %s", option, strings.Join(BackupScheduleOptions(), ", "))
		}
		reset()
	}
	if r.Target = cmp.Or(r.Target, current.Target); r.Target == current.Target {
		r.Credentials = cmp.Or(r.Credentials, current.Credentials)
	}
	if len(r.Recipients) == 0 && !r.SkipSecrets {
		r.Recipients, r.SkipSecrets = current.Recipients, current.SkipSecrets
	}
	r.Archive, r.EverySeconds = cmp.Or(r.Archive, current.Archive), cmp.Or(r.EverySeconds, current.EverySeconds)
	r.Region, r.CACert = cmp.Or(r.Region, current.Region), cmp.Or(r.CACert, current.CACert)
	r.BytesPerSecond = cmp.Or(r.BytesPerSecond, current.BytesPerSecond)
	given, kept := r.Keep, current.Keep
	r.Keep = BackupRetention{Last: cmp.Or(given.Last, kept.Last), Daily: cmp.Or(given.Daily, kept.Daily),
		Weekly: cmp.Or(given.Weekly, kept.Weekly), Monthly: cmp.Or(given.Monthly, kept.Monthly), Within: cmp.Or(given.Within, kept.Within)}
	return r, nil
}

// BackupStatus describes the scheduled backups.
type BackupStatus struct {
	Schedule *BackupSchedule `json:"schedule"`          // null if there is none
	Running  *BackupRun      `json:"running,omitempty"` // the backup or prune in progress
	Last     *BackupSnapshot `json:"last,omitempty"`    // the schedule's newest snapshot
	// LastSuccess is when the last backup ended that missed no content because of unreachable peers.
	LastSuccess time.Time `json:"last_success,omitzero"`
	Next        time.Time `json:"next,omitzero"`         // when the next attempt is due; absent during a backup
	Pending     bool      `json:"pending"`               // a backup was requested or has begun, and has no outcome yet
	Overdue     bool      `json:"overdue"`               // no backup has succeeded for one and a half intervals
	Error       string    `json:"error,omitempty"`       // why the last backup failed or missed content
	PruneError  string    `json:"prune_error,omitempty"` // why the last prune failed
}

// BackupRun is the progress of a scheduled backup or prune.
type BackupRun struct {
	Peer     peer.ID   `json:"peer"`               // the leader
	PeerName string    `json:"peername,omitempty"` // its name
	Started  time.Time `json:"started"`            // when this attempt began
	Pruning  bool      `json:"pruning,omitempty"`  // it is a prune
	Pins     uint64    `json:"pins"`               // pins that a backup has begun
	Bytes    uint64    `json:"bytes"`              // content that it has copied
}

// String describes the snapshots that are kept, such as "last 2, daily 7".
func (r BackupRetention) String() string {
	var parts []string
	for i, count := range []uint32{r.Last, r.Daily, r.Weekly, r.Monthly} {
		if count > 0 {
			parts = append(parts, fmt.Sprint([]string{"last ", "daily ", "weekly ", "monthly "}[i], count))
		}
	}
	if r.Within != 0 {
		parts = append(parts, "within "+syntax.DurationText(r.Within))
	}
	return cmp.Or(strings.Join(parts, ", "), "all")
}
