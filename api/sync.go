package api

import "time"

// SyncVersion is a pin that 'cluster-ctl sync' has made under a name.
type SyncVersion struct {
	Cid       Cid    `json:"cid"`
	Number    uint64 `json:"number"`              // higher for a later version; concurrent ones can have the same; 0 for a part
	Part      bool   `json:"part,omitempty"`      // it keeps blocks of an unfinished upload
	Retired   bool   `json:"retired,omitempty"`   // it goes once a later version has enough copies
	Protected bool   `json:"protected,omitempty"` // retiring it needs force

	Created time.Time `json:"created,omitzero"` // when it was uploaded
}

// SyncOptions are the options that stay with the name of a sync. The peers store them, and the client applies them.
type SyncOptions struct {
	Keep   int         `json:"keep"` // versions that stay pinned; 0 means all
	Hidden bool        `json:"hidden,omitempty"`
	Ignore []SyncRules `json:"ignore,omitempty"`
	// Format has the options that affect CIDs, such as chunker, by the names of their flags.
	Format map[string]string `json:"format,omitempty"`
	// Pin has the pin options of each version, with the Name and without an expiry.
	Pin PinOptions `json:"pin"`
	// Revision is 0 if none were saved. The options are then those that the versions show, or the defaults.
	Revision uint64 `json:"revision,omitempty"`
}

// SyncRules are the ignore rules of a file, or one from the command line.
type SyncRules struct {
	Text []byte `json:"text"`           // in any encoding, as the names of files are
	File string `json:"file,omitempty"` // relative to the synced directory
	// Seen has the paths of the synced directory from the directories in which the rules applied.
	Seen []string `json:"seen,omitempty"`
}

// KeepsLess reports whether o keeps fewer versions or copies than before.
func (o SyncOptions) KeepsLess(before SyncOptions) bool {
	lower := func(next, old int) bool {
		return next != old && old != 0 && next != Everywhere && (next < old || old == Everywhere)
	}
	return o.Keep > 0 && (o.Keep < before.Keep || before.Keep == 0) ||
		lower(o.Pin.ReplicationFactorMin, before.Pin.ReplicationFactorMin) || lower(o.Pin.ReplicationFactorMax, before.Pin.ReplicationFactorMax)
}

// SyncCheck tells a sync what it must know before it reads the files.
type SyncCheck struct {
	Scopes      Scopes `json:"scopes"`       // those that the caller may use
	SameOptions bool   `json:"same_options"` // the newest version already has the pin options of the request

	// Warning names the requested options that the given version would not get.
	Warning string `json:"warning,omitempty"`
	// Damaged answers SyncPin.Verify: no holder has shown an intact copy.
	Damaged bool `json:"damaged,omitempty"`
}

// SyncPin describes the pin of a new version or part.
type SyncPin struct {
	// Options must have a Name. PinUpdate only selects the holders: no option is inherited.
	Options  PinOptions
	ExpireIn time.Duration // as in AddParams
	Part     bool
	// Verify makes a check do nothing but have the holders of the given pin hash their copies. Release 0.5 lacks it.
	Verify bool
}

// SyncRetention selects the versions of a name that are to go.
type SyncRetention struct {
	Name  string
	Keep  int  // how many of the newest stay; at least 1
	Force bool // retire protected versions too
	// Newest, if defined, makes the request fail with CodeConflict if another version is the newest.
	Newest Cid
	// Published, if defined, asks for room in the quota for the next version, which counts toward Keep. It is the
	// target of an owned name or a version, and stays. Other versions are retired only if the next one would not fit
	// otherwise, and fits without them. Peers of 0.5 and earlier do not support it.
	Published Cid
	Size      uint64 // of the next version, in bytes; required with Published
}

// BlockLinks lists the links of one block.
type BlockLinks struct {
	Position string      `json:"position"` // the number of each link that leads to it from the root, such as /3/0; / is the root
	Links    []BlockLink `json:"links,omitempty"`
}

// BlockLink is a link of a dag-pb block.
type BlockLink struct {
	Cid  Cid    `json:"cid"`
	Name string `json:"name,omitempty"` // of a directory entry, without the prefix that it has in a sharded directory
	Size uint64 `json:"size"`           // cumulative size, as the link states it
	Leaf bool   `json:"leaf,omitempty"` // its codec or size shows that the linked block has no links
}
