package traffic

import (
	"maps"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// Counter holds the bytes that this process has served.
type Counter struct {
	namespaces   Namespaces
	ownerOf      func(name string) string
	unattributed account

	mu       sync.RWMutex
	accounts map[payer]*account
}

type account struct {
	served  [sources]atomic.Uint64
	drained amount // the part of served that drain has returned; Counter.mu guards it
}

// NewCounter returns a Counter. ownerOf returns the namespace that publishes an IPNS name, or "".
func NewCounter(namespaces Namespaces, ownerOf func(name string) string) *Counter {
	c := &Counter{namespaces: namespaces, ownerOf: ownerOf}
	c.accounts = map[payer]*account{{namespace: api.Unattributed}: &c.unattributed}
	return c
}

// of returns the counter to which a response adds its bytes.
func (c *Counter) of(namespace string, s source) *atomic.Uint64 {
	p := payer{namespace, c.namespaces.NamespaceCreated(namespace)}
	c.mu.RLock()
	a := c.accounts[p]
	c.mu.RUnlock()
	if a == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		if a = c.accounts[p]; a == nil {
			a = &account{}
			c.accounts[payer{strings.Clone(namespace), p.created}] = a
		}
	}
	return &a.served[s]
}

// drain returns what was served since its last call, as counts of a day. It forgets namespaces that do not exist.
func (c *Counter) drain(day int64) (counts []ops.TrafficCount) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for p, a := range c.accounts {
		var added amount
		for s := range added {
			added[s] = a.served[s].Load() - a.drained[s]
		}
		if a.drained = a.drained.plus(added); added != (amount{}) {
			counts = append(counts, ops.TrafficCount{Namespace: p.namespace, Created: p.created, Day: day, Bytes: added})
		} else if !p.existsIn(c.namespaces) {
			delete(c.accounts, p)
		}
	}
	return counts
}

// Each calls emit for every existing namespace and source with traffic, and always for the unattributed traffic.
func (c *Counter) Each(emit func(namespace, source string, bytes uint64)) {
	c.mu.RLock()
	accounts := maps.Clone(c.accounts)
	c.mu.RUnlock()
	seen := map[string]bool{} // a name may get a new namespace during the loop
	for p, a := range accounts {
		if seen[p.namespace] || !p.existsIn(c.namespaces) {
			continue
		}
		seen[p.namespace] = true
		for s := range sources {
			if bytes := a.served[s].Load(); bytes > 0 || a == &c.unattributed && s == download {
				emit(p.namespace, s.String(), bytes)
			}
		}
	}
}
