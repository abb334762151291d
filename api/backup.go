package api

import "time"

// BackupSnapshot describes one content backup.
type BackupSnapshot struct {
	ID       string    `json:"id,omitempty"`
	Time     time.Time `json:"time"`            // when the pinset was read
	Finished time.Time `json:"finished"`        // when the content had been copied
	Cluster  string    `json:"cluster"`         // ID of the cluster
	Index    uint64    `json:"index"`           // log index of the pinset
	Stale    bool      `json:"stale,omitempty"` // the peer had no leader, so its pinset may have been behind

	Pins       uint64 `json:"pins"`       // in all namespaces
	Incomplete uint64 `json:"incomplete"` // pins with a block that the cluster did not supply
	// Unreachable counts the missing blocks that a peer which did not answer may have.
	Unreachable uint64 `json:"unreachable"`
	Blocks      uint64 `json:"blocks"`     // distinct blocks of the pins
	Bytes       uint64 `json:"bytes"`      // their size
	NewBlocks   uint64 `json:"new_blocks"` // blocks that this run copied
	NewBytes    uint64 `json:"new_bytes"`  // their size

	// Secrets counts the cluster's keys and webhooks. The snapshot has them only if it has Recipients.
	Secrets    int         `json:"secrets"`
	Recipients []string    `json:"recipients,omitempty"` // the public keys to which the secrets are encrypted
	Files      BackupFiles `json:"files"`
}

// BackupFiles names the files of a snapshot, relative to the target. Each name has the file's SHA-256.
type BackupFiles struct {
	Pinset     string `json:"pinset"`
	Incomplete string `json:"incomplete,omitempty"`
	Secrets    string `json:"secrets,omitempty"`
}

// BackupRetention says which snapshots of a cluster to keep: all that any field selects, the newest, and the newest with secrets.
// The zero value keeps every snapshot. Periods are in UTC, and only those with a snapshot count.
type BackupRetention struct {
	Last    uint32        `json:"last,omitempty"`    // this many of the newest
	Daily   uint32        `json:"daily,omitempty"`   // the newest of each of this many days
	Weekly  uint32        `json:"weekly,omitempty"`  // the newest of each of this many weeks
	Monthly uint32        `json:"monthly,omitempty"` // the newest of each of this many months
	Within  time.Duration `json:"within,omitempty"`  // those made this long before the newest, in nanoseconds
}

// BackupInfo describes the pinset that a peer exports for a content backup.
type BackupInfo struct {
	Cluster string `json:"cluster"`
	Index   uint64 `json:"index"`
	Stale   bool   `json:"stale,omitempty"` // the peer could not catch up with a leader
	Secrets int    `json:"secrets"`         // keys and webhooks, which the export omits
}

// MaxWantedBlocks limits the blocks that a backup requests at once.
const MaxWantedBlocks = 512

// WantedBlock names a block to back up.
type WantedBlock struct {
	Cid Cid
	Pin Cid // a pin that contains it; its holders are asked first
}

// SuppliedBlock answers a WantedBlock.
type SuppliedBlock struct {
	Wanted int    // its position in the request
	Data   []byte // valid until the next block is read
	// Missing is empty if Data is the block, CodeNotFound if every peer lacks it, and otherwise CodeUnavailable.
	Missing Code
}
