package gateway

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/path"
)

const (
	lookupTimeout  = 3 * time.Second // for one DNS lookup
	negativeTTL    = time.Minute     // how long a host is assumed to have no DNSLink
	maxCachedHosts = 4096            // limit on the hosts remembered as having no DNSLink
)

// noDNSLinkCache is a negative cache of DNSLink lookups. boxo looks up the host of every request,
// even for /ipfs/CID, so without it unresponsive DNS would delay them all.
type noDNSLinkCache struct {
	mu    sync.Mutex
	until map[string]time.Time
}

var errNoLink = errors.New("this host has no DNSLink")

func (h *noDNSLinkCache) has(host string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return time.Now().Before(h.until[host])
}

func (h *noDNSLinkCache) add(host string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.until) >= maxCachedHosts {
		clear(h.until) // probably filled by one client with invented hosts
	}
	h.until[host] = time.Now().Add(negativeTTL)
}

// GetDNSLinkRecord returns the path in a host's DNSLink record.
func (b filteredBackend) GetDNSLinkRecord(ctx context.Context, host string) (path.Path, error) {
	host = strings.ToLower(host)
	if to, found := siteOfHost(ctx, host); found {
		return to, nil
	}
	if b.noDNSLink.has(host) {
		return nil, errNoLink
	}
	bounded, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	to, err := b.BlocksBackend.GetDNSLinkRecord(bounded, host)
	if err != nil && ctx.Err() == nil {
		b.noDNSLink.add(host)
	}
	return to, err
}
