package iplimit

import (
	"net/netip"
	"slices"
	"sync"

	"github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Set is a bounded set of connections or requests. When full, it evicts an item instead of refusing
// the new one, so that idle clients cannot lock others out. It evicts the oldest idle item of the
// new item's address if that is at its limit, and otherwise of the address that holds the most.
type Set[T comparable] struct {
	all, perAddress int
	busy            func(T) bool

	mu    sync.Mutex
	items []entry[T] // oldest first
}

type entry[T comparable] struct {
	item       T
	at, client netip.Prefix
}

// New returns a Set with a total and a per-address limit. A busy item is evicted only if its
// address has no idle one. busy may be nil.
func New[T comparable](all, perAddress int, busy func(T) bool) *Set[T] {
	if busy == nil {
		busy = func(T) bool { return false }
	}
	return &Set[T]{all: all, perAddress: perAddress, busy: busy}
}

// Add adds an item. If that evicts another, the caller must close the evicted one.
func (c *Set[T]) Add(item T, at netip.Prefix) (out T, evicted bool) { return c.AddFor(item, at, at) }

// AddFor is like Add for an address that claims to act for a client. The claim decides only which of
// that address's items is evicted.
func (c *Set[T]) AddFor(item T, at, client netip.Prefix) (out T, evicted bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if from, full := c.full(at); full {
		i := c.victim(from)
		out, evicted = c.items[i].item, true
		c.items = slices.Delete(c.items, i, i+1)
	}
	c.items = append(c.items, entry[T]{item, at, client})
	return out, evicted
}

// full reports whether adding an item requires an eviction, and from which address.
func (c *Set[T]) full(at netip.Prefix) (from netip.Prefix, full bool) {
	counts, highest := map[netip.Prefix]int{}, 0
	for _, h := range c.items {
		counts[h.at]++
	}
	if counts[at] >= c.perAddress {
		return at, true
	}
	if len(c.items) < c.all {
		return from, false
	}
	for _, h := range c.items { // in order, so that the oldest wins a tie
		if counts[h.at] > highest {
			from, highest = h.at, counts[h.at]
		}
	}
	return from, true
}

// victim returns the index of the item to evict from an address: one of the client that holds the most.
func (c *Set[T]) victim(from netip.Prefix) int {
	counts, client := map[netip.Prefix]int{}, from
	for _, h := range c.items {
		if h.at != from {
			continue
		}
		if counts[h.client]++; counts[h.client] > counts[client] {
			client = h.client
		}
	}
	held := func(h entry[T]) bool { return h.at == from && h.client == client }
	if idle := slices.IndexFunc(c.items, func(h entry[T]) bool { return held(h) && !c.busy(h.item) }); idle >= 0 {
		return idle
	}
	return slices.IndexFunc(c.items, held)
}

// Remove removes an item.
func (c *Set[T]) Remove(item T) { c.RemoveFunc(func(t T) bool { return t == item }) }

// RemoveFunc removes the items for which gone returns true.
func (c *Set[T]) RemoveFunc(gone func(T) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.items = slices.DeleteFunc(c.items, func(h entry[T]) bool { return gone(h.item) })
}

// AddressOf returns the ClientPrefix of a multiaddr, or the zero prefix if it has no IP address.
func AddressOf(addr multiaddr.Multiaddr) netip.Prefix {
	ip, err := manet.ToIP(addr)
	if err != nil {
		return netip.Prefix{}
	}
	from, _ := netip.AddrFromSlice(ip)
	return ClientPrefix(from)
}

// ClientPrefix returns the range that one client controls: an IPv4 address or an IPv6 /64.
func ClientPrefix(addr netip.Addr) netip.Prefix {
	addr = addr.Unmap().WithZone("")
	bits := 32
	if addr.Is6() {
		bits = 64
	}
	prefix, err := addr.Prefix(bits)
	if err != nil {
		return netip.Prefix{}
	}
	return prefix
}
