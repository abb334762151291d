package daemon

import (
	"math"
	"net/http"
	"runtime/debug"
	"strings"

	"github.com/pbnjay/memory"

	"github.com/holdfast-ipfs/holdfast/internal/content/kuborpc"
	"github.com/holdfast-ipfs/holdfast/internal/share"
)

// newRequestMemory returns the memory for requests. One namespace can get a quarter of the memory limit or,
// without one, a quarter of the machine's memory and at least 1 GiB.
func newRequestMemory() *share.Pool {
	limit := debug.SetMemoryLimit(-1) // -1 only reads the limit
	if limit == math.MaxInt64 {
		limit = max(4<<30, int64(memory.TotalMemory()))
	}
	return share.NewMemory(limit / 4)
}

func (d *Daemon) newUnpinned() *share.Unpinned {
	return share.NewUnpinned(d.state.Namespace, func() uint64 {
		stats := d.node.Stats()
		return stats.Collections - stats.CollectionsFailed
	}, d.state)
}

// The memory of requests whose handlers do not account for it as they go.
const (
	listingMemory = 4 << 20   // sorted keys, the peers' pages and unsent lines
	pinBodyMemory = 2 << 20   // the largest body of the Pinning Service API, decoded
	pinBodyFactor = 8         // the same as a multiple of a known length
	bulkMemory    = 192 << 10 // the line buffer
)

func restMemory(r *http.Request) int64 {
	switch listing := r.URL.Path == "/pins" || r.URL.Path == "/allocations"; {
	case listing && r.Method == http.MethodPost:
		return bulkMemory
	case listing && r.URL.Query().Get("cids") == "":
		return listingMemory
	}
	return 0
}

func proxyMemory(r *http.Request) int64 {
	if command := strings.TrimPrefix(r.URL.Path, kuborpc.Root); command == "/pin/verify" || command == "/pin/ls" && !r.URL.Query().Has("arg") {
		return listingMemory
	}
	return 0
}

func pinsvcMemory(r *http.Request) int64 {
	switch {
	case r.Method == http.MethodGet && r.URL.Path == "/pins" && r.URL.Query().Get("cid") == "":
		return listingMemory
	case r.ContentLength < 0 || r.ContentLength > pinBodyMemory/pinBodyFactor:
		return pinBodyMemory
	}
	return pinBodyFactor * r.ContentLength
}
