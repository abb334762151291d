package model

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// claimID identifies one reason why a namespace keeps an item.
type claimID struct {
	namespace, item string
	key             string // empty for an ordinary pin; otherwise one of the prefixes below, and a name
	trashed         bool
}

// The prefixes of keys.
const (
	byRequest = "request " // of the Pinning Service API
	bySync    = "sync "
	byName    = "name "
	byFollow  = "follow"
	byKeeping = "kept"   // a version that outlasted its follow
	byFiles   = "files " // part of a peer's MFS tree, which is pinned under another CID
)

func (id claimID) is(prefix string) bool { return strings.HasPrefix(id.key, prefix) }

// usesTrash reports whether a trash takes the claim.
func (id claimID) usesTrash() bool {
	return !id.trashed && (id.key == "" || id.is(byRequest) || id.is(bySync))
}

func (id claimID) inTrash(trashed bool) claimID {
	id.trashed = trashed
	return id
}

func (id claimID) String() string {
	text := fmt.Sprintf("%s's %s", id.namespace, id.item)
	if id.key != "" {
		text += " (" + id.key + ")"
	}
	if id.trashed {
		text += " in the trash"
	}
	return text
}

func compareIDs(a, b claimID) int { return cmp.Compare(a.String(), b.String()) }

// source says why the content of a claim must be readable.
type source int

const (
	nowhere  source = iota // it need not be: no node had it, or too many were lost
	outside                // a node outside the cluster offers it until the claim is complete
	linked                 // the cluster had every block when it accepted the claim
	complete               // the cluster has said that it stored the claim
)

// claim is what a namespace was promised, as a lower bound: the cluster may keep more copies.
type claim struct {
	direct, protected bool
	copies            int  // replicas that it asks for in the forms without parity
	survives          int  // peer failures that it survives once it is repaired
	minimum           int  // its minimum replication; 0 for the default
	needs             int  // the highest minimum that it may have
	inherits          bool // its replication is the default, which an ordinary pin of the item may lower
	serial            int  // higher for a later write

	forms formSet // what its namespace may have asked for; empty in a request that names none

	until     time.Time // when the promise ends; zero for never
	goneAt    time.Time // when it must be removed; zero for never
	restored  time.Time // for an entry of the trash, until of the pin
	successor claimID   // it must be removed once this claim is complete

	doubt      bool // it may or may not exist, so nothing is promised
	mayProtect bool // it may be protected although it does not say so
	loose      bool // it may be deeper than it says
	deepened   bool // an import may have made it deeper, with blocks that no node has
	replaced   bool // an entry of the trash that may not be listed while a pin keeps its content

	source source
	spare  int  // further losses that the content survives now
	lost   bool // it has had more losses than it had to survive, so its shards may be beyond repair
	zoned  bool // it also survives the loss of a zone

	copied time.Time // when a file was put into MFS
}

// stored reports whether the content must be readable.
func (c claim) stored() bool { return !c.doubt && c.source != nowhere }

// The cluster's default replication.
const defaultCopies = 2

// claimOf returns the claim that a step asks for.
func claimOf(s Step, now time.Time) claim {
	c := claim{direct: s.Direct, protected: s.Protect, copies: cmp.Or(s.Max, defaultCopies), minimum: s.Min, needs: s.Min, forms: formNamed(s.Form)}
	if code := s.code(); code != "" {
		c.copies = code.Copies()
	}
	c.survives = c.copies - 1
	if s.For > 0 {
		c.until = now.Add(s.For).Truncate(time.Second)
		c.goneAt = c.until
	}
	return c
}

// code returns the erasure code of a step, or "".
func (s Step) code() api.Erasure {
	if strings.Contains(s.Form, "+") {
		return api.Erasure(s.Form)
	}
	return ""
}

// either returns what holds whether the cluster has a or b.
func either(a, b claim) claim {
	c := claim{direct: a.direct || b.direct, protected: a.protected && b.protected, copies: min(a.copies, b.copies),
		survives: min(a.survives, b.survives), minimum: min(a.minimum, b.minimum), needs: max(a.needs, b.needs),
		forms: a.forms | b.forms, inherits: a.inherits || b.inherits, serial: min(a.serial, b.serial),
		until: earlier(a.until, b.until), goneAt: later(a.goneAt, b.goneAt), restored: earlier(a.restored, b.restored),
		doubt: a.doubt || b.doubt, loose: a.loose || b.loose || a.direct != b.direct, replaced: a.replaced || b.replaced,
		deepened: a.deepened || b.deepened, mayProtect: a.mayProtect || b.mayProtect || a.protected != b.protected,
		source: min(a.source, b.source), spare: min(a.spare, b.spare), lost: a.lost || b.lost, zoned: a.zoned && b.zoned}
	if a.successor == b.successor {
		c.successor = a.successor
	}
	return c
}

// earlier and later take the zero time for never.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if earlier(a, b).Equal(a) {
		return b
	}
	return a
}
