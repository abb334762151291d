package traffic

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/operation/ops"
)

// source is the way in which content is served. The values are stored, as indexes of an amount.
type source int

const (
	download source = iota
	link
	site
	sources
)

func (s source) String() string { return [...]string{"download", "link", "site"}[s] }

// amount is a number of bytes for each source.
type amount [sources]uint64

func (a amount) plus(b amount) amount {
	for s := range a {
		a[s] += b[s]
	}
	return a
}

func (a amount) traffic() api.Traffic {
	return api.Traffic{Bytes: a[download] + a[link] + a[site], Downloads: a[download], Links: a[link], Sites: a[site]}
}

// Namespaces reads the namespaces of this peer's pinset, from memory.
type Namespaces interface {
	Namespace(name string) (api.Namespace, bool)
	NamespaceCreated(name string) uint64
}

// payer is a namespace, or api.Unattributed. created tells it from a removed namespace of the same name.
type payer struct {
	namespace string
	created   uint64
}

func payerOf(c ops.TrafficCount) payer { return payer{c.Namespace, c.Created} }

func (p payer) existsIn(all Namespaces) bool {
	_, exists := all.Namespace(p.namespace)
	return p.namespace == api.Unattributed || exists && all.NamespaceCreated(p.namespace) == p.created
}

const secondsPerDay = 24 * 60 * 60

func dayOf(t time.Time) int64    { return t.Unix() / secondsPerDay }
func dateOf(day int64) time.Time { return time.Unix(day*secondsPerDay, 0).UTC() }

// merged returns a new list with one count for each day and payer, oldest first.
func merged(lists ...[]ops.TrafficCount) []ops.TrafficCount {
	order := func(a, b ops.TrafficCount) int {
		return cmp.Or(cmp.Compare(a.Day, b.Day), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Created, b.Created))
	}
	sums := map[ops.TrafficCount]amount{} // the keys have no bytes
	for _, list := range lists {
		for _, c := range list {
			key := ops.TrafficCount{Namespace: c.Namespace, Created: c.Created, Day: c.Day}
			sums[key] = sums[key].plus(c.Bytes)
		}
	}
	out := make([]ops.TrafficCount, 0, len(sums))
	for c, sum := range sums {
		c.Bytes = sum
		out = append(out, c)
	}
	slices.SortFunc(out, order)
	return out
}
