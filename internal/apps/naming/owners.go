package naming

import (
	"errors"
	"strings"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Limits of the cache of Owners, whose keys visitors choose.
const maxCachedOwners, maxCachedSpelling = 1 << 15, 255

// Owners finds the namespace of a published name fast enough for every gateway request. It caches the answers
// until any name changes.
type Owners struct {
	directory *Directory

	mu       sync.Mutex
	applied  <-chan struct{} // closed once the pinset is newer than revision
	revision uint64
	cached   map[string]string
}

// NewOwners returns the Owners of the names in a directory.
func NewOwners(directory *Directory) *Owners {
	return &Owners{directory: directory, applied: directory.pinset.Changed(), cached: map[string]string{}}
}

// Of returns the namespace that publishes a name in any spelling, or "" if there is none or it cannot be read.
func (o *Owners) Of(name string) string {
	if api.IsDNSLink(name) {
		return ""
	}
	o.mu.Lock()
	o.dropStale()
	cached := o.cached
	namespace, known := cached[name]
	o.mu.Unlock()
	if known {
		return namespace
	}
	e, err := o.directory.published(name)
	if (err == nil || errors.Is(err, api.ErrNotFound)) && len(name) <= maxCachedSpelling {
		o.mu.Lock()
		defer o.mu.Unlock()
		cached[strings.Clone(name)] = e.Namespace // name is part of a URL, which may be long
	}
	return e.Namespace
}

// dropStale empties the cache if it is full or a name has changed. It reads the revision only after a log entry,
// because that read would slow a small response by several percent.
func (o *Owners) dropStale() {
	stale := len(o.cached) >= maxCachedOwners
	select {
	case <-o.applied:
		o.applied = o.directory.pinset.Changed()
		revision, err := o.directory.pinset.RecordRevision(kind.Name)
		o.revision, stale = revision, stale || err != nil || revision != o.revision
	default:
	}
	if stale {
		o.cached = map[string]string{}
	}
}
