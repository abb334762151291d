package importer

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/backup"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/managed"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/records"
	"github.com/holdfast-ipfs/holdfast/internal/pinset/trash"
)

// importScope says which namespaces of a file are imported, and into which. The zero value imports
// every namespace into the one of the same name.
type importScope struct {
	from, into string
	// pinsIn counts the pins and claims of each namespace that appears in the file, even an empty one.
	pinsIn  map[string]uint64
	omitted map[string]bool // namespaces that were removed, and stay so
}

// resolve chooses the namespace to import from, once pinsIn is complete. It never moves pins out of
// a namespace that the file names, or out of an export's default namespace, unless the user asked for that.
func (s *importScope) resolve(export bool, source string) error {
	if s.into == "" {
		return nil
	}
	names := slices.Sorted(maps.Keys(s.pinsIn))
	if s.from == "" && (!export || s.into == api.DefaultNamespace) &&
		!slices.ContainsFunc(names, func(name string) bool { return name != api.DefaultNamespace }) {
		s.from = api.DefaultNamespace // the file names no namespaces, so all its pins are imported
		return nil
	}
	if s.from = cmp.Or(s.from, s.into); !slices.Contains(names, s.from) {
		return fmt.Errorf("the %s has nothing of namespace %s (it has: %s); use --from-namespace to choose the one whose pins go into %s",
			source, s.from, listNames(names), s.into)
	}
	return nil
}

// selects reports whether a namespace of the file is imported.
func (s importScope) selects(namespace string) bool {
	return (s.from == "" || namespace == s.from) && !s.omitted[namespace]
}

func (s *importScope) omit(namespace string) {
	if s.omitted == nil {
		s.omitted = map[string]bool{}
	}
	s.omitted[namespace] = true
	delete(s.pinsIn, namespace)
}

// moves reports whether pins are imported into a different namespace from the one they have in the file.
func (s importScope) moves() bool { return s.from != s.into }

// targets returns the namespaces of the cluster that the import covers.
func (s importScope) targets() []string {
	if s.into != "" {
		return []string{s.into}
	}
	return slices.Sorted(maps.Keys(s.pinsIn))
}

// sourceOf returns the namespace of the file that is imported into target, and false if none is.
func (s importScope) sourceOf(target string) (string, bool) {
	if s.into != "" {
		return s.from, target == s.into
	}
	_, covered := s.pinsIn[target]
	return target, covered
}

// total returns the number of pins and claims to import.
func (s importScope) total() (n uint64) {
	for namespace, pins := range s.pinsIn {
		if s.selects(namespace) {
			n += pins
		}
	}
	return n
}

// tenants returns the namespaces and API tokens to import. It returns none if pins are imported
// into a different namespace, and no tokens if only into the default one, where they may have cluster-wide scopes.
func (s importScope) tenants(all backup.Tenants) backup.Tenants {
	if s.moves() {
		return backup.Tenants{}
	}
	if s.into == api.DefaultNamespace {
		all = backup.Tenants{Namespaces: all.Namespaces}
	}
	all.Namespaces = slices.DeleteFunc(all.Namespaces, func(n backup.Namespace) bool { return !s.selects(n.Name) })
	all.Tokens = slices.DeleteFunc(all.Tokens, func(t api.StoredToken) bool { return !s.selects(t.Namespace) })
	return all
}

// record converts an entry of the file, whose Pin must be decoded, to the pin or claim to store in
// its target namespace.
func (s importScope) record(e backup.Entry) backup.Record {
	from := namespaceOf(e)
	into := cmp.Or(s.into, from)
	e.Pin.Namespace = ""
	if e.Claim == nil && into == api.DefaultNamespace || e.Claim != nil && from == into {
		return e.Record()
	}
	if inTrash(e) {
		e.Claim.Namespace = trash.Of(into)
		return e.Record()
	}
	// The pin is new to the namespace, so its size is measured there.
	claim := api.Claim{Namespace: into, ID: api.ClaimID{Cid: e.Pin.Cid}, Options: e.Pin.PinOptions, Created: e.Pin.Timestamp,
		Pending: into != api.DefaultNamespace}
	if e.Claim != nil {
		claim.ID, claim.Creator, claim.Inherited, claim.ReplacedBy = e.Claim.ID, e.Claim.Creator, e.Claim.Inherited, e.Claim.ReplacedBy
		claim.Fallback, claim.Form = e.Claim.Fallback, e.Claim.Form
	}
	e.Claim = &claim
	return e.Record()
}

// detach turns the claim of a follow, a name, a sync or a published pinset into an ordinary pin, which its owner
// cannot remove as an outdated version. It reports whether claim was such a claim.
func detach(claim *api.Claim) bool {
	if _, isRecord := records.FromClaim(*claim); claim.ID.Key == "" || claim.ID.IsRequest() && !managed.IsSyncVersion(*claim) || isRecord {
		return false
	}
	if claim.ID.IsName() { // the name chose these
		claim.Options.Protect, claim.Options.ExpireAt = false, time.Time{}
	}
	claim.ID.Key = ""
	maps.DeleteFunc(claim.Options.Metadata, func(key, _ string) bool { return strings.HasPrefix(key, "holdfast-") })
	return true
}

// namespaceOf returns the namespace that an entry has in the file.
func namespaceOf(e backup.Entry) string {
	return cmp.Or(trash.Owner(e.Pin.Namespace), api.DefaultNamespace)
}

// inTrash reports whether an entry of the file is one of a trash.
func inTrash(e backup.Entry) bool { return e.Claim != nil && e.Claim.Trashed != nil }

// entryKey identifies a pin or a claim of the file. It is a hash, to save memory.
type entryKey [16]byte

// pinKey returns the map key of a plain pin in the file, as opposed to an exported api.Claim.
func pinKey(namespace string, c api.Cid) entryKey { return hashKey(namespace + " " + c.KeyString()) }

// claimKey returns the map key of an exported api.Claim in the file.
func claimKey(namespace string, id api.ClaimID) entryKey {
	return hashKey(namespace + "." + id.Key + " " + id.Cid.KeyString())
}

func hashKey(text string) entryKey {
	sum := sha256.Sum256([]byte(text))
	return entryKey(sum[:16])
}

// listNames joins the first few names for a message.
func listNames(names []string) string {
	const maxNames = 10
	if len(names) > maxNames {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxNames], ", "), len(names)-maxNames)
	}
	return cmp.Or(strings.Join(names, ", "), "none")
}
