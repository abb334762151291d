package state

import (
	"slices"
	"sort"
	"sync"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/state/internal/layout"
)

// minTrimmedShares is the least number of equal shares into which trimmedChanges is divided.
const minTrimmedShares = 16

// trimmedChanges keeps the latest changes of each namespace after the change feed has dropped them, so that the
// writes of others do not expire its cursors. It holds at most as many CIDs as the feed. It is in memory and not
// replicated. Apply updates it before its commit, so it is never behind a snapshot of the database.
type trimmedChanges struct {
	mu    sync.Mutex
	feeds map[string]trimmedFeed
}

// trimmedFeed has all changes of a namespace after the log index floor that the change feed has dropped.
type trimmedFeed struct {
	floor   uint64
	changes []api.Change
}

// add appends the changes of one log entry. floor is that of the namespace's stored feed before the entry was dropped.
func (c *trimmedChanges) add(namespace string, floor uint64, changes []api.Change) {
	c.mu.Lock()
	defer c.mu.Unlock()
	feed, exists := c.feeds[namespace]
	if !exists {
		feed.floor = floor
	}
	feed.changes = append(feed.changes, changes...)
	c.feeds[namespace] = feed
}

// reset makes the changes of a namespace up to a log index unreadable.
func (c *trimmedChanges) reset(namespace string, index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.feeds[namespace] = trimmedFeed{floor: index}
}

// limit cuts each feed to its share of total changes, and deletes those for which keep returns false.
func (c *trimmedChanges) limit(total uint64, keep func(namespace string) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	share := int(total) / max(minTrimmedShares, len(c.feeds))
	for name, feed := range c.feeds {
		if excess := len(feed.changes) - share; !keep(name) {
			delete(c.feeds, name)
		} else if excess > 0 {
			c.feeds[name] = trimmedFeed{floor: max(feed.floor, feed.changes[excess-1].Index), changes: slices.Clone(feed.changes[excess:])}
		}
	}
}

// between returns the changes after the log index since and up to through, in whole log entries until there
// are enough. It reports false if some may be missing.
func (c *trimmedChanges) between(namespace string, since, through uint64, enough int) ([]api.Change, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	feed, exists := c.feeds[namespace]
	if !exists || since < feed.floor {
		return nil, false
	}
	var out []api.Change
	for _, change := range feed.changes[sort.Search(len(feed.changes), func(i int) bool { return feed.changes[i].Index > since }):] {
		if change.Index > through || len(out) >= enough && change.Index > since {
			break
		}
		out, since = append(out, change), change.Index
	}
	return out, true
}

// keepsTrimmed reports whether the trimmed changes of a namespace are kept. The default one needs that only
// if there are others.
func (t *tx) keepsTrimmed(namespace string) bool {
	return len(t.namespaces.stored) > 0 && t.namespaces.exists(namespace)
}

// keepTrimmed saves a namespace's changes at a log index, before its floor is raised to that index.
func (t *tx) keepTrimmed(namespace string, floor, index uint64) error {
	if !t.keepsTrimmed(namespace) {
		return nil
	}
	key := layout.NamespaceChangeKey(namespace, index)
	if namespace == api.DefaultNamespace {
		key = layout.LogKey(layout.PrefixChange, index)
	}
	value, _, err := layout.Get(t.g.db, key)
	if err != nil {
		return err
	}
	changes, err := appendChanges(nil, index, value, namespace)
	if err == nil {
		t.g.trimmed.add(namespace, floor, changes)
	}
	return err
}
