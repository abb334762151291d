package restore

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize"

	"github.com/holdfast-ipfs/holdfast/api"
)

// Space compares what a dry run would store with the free space of the peers that take new pins.
type Space struct {
	Needed   uint64 `json:"needed_bytes"` // an estimate, with the minimum number of replicas or the parity
	Free     uint64 `json:"free_bytes"`
	TooLarge uint64 `json:"too_large"` // CIDs that need whole copies and fit on no peer

	peers   int
	largest uint64 // the most that one peer has free
}

// readSpace returns nil if the cluster does not tell its free space.
func (r *run) readSpace(ctx context.Context) *Space {
	space := &Space{}
	for peer, err := range r.cluster.Peers(ctx) {
		if err != nil {
			fmt.Fprintf(r.Log, "warning: the free space was not checked: %v\n", err)
			return nil
		}
		if peer.FreeBytes != nil && peer.Error == "" && peer.DrainPinsLeft == nil {
			space.peers++
			space.Free, space.largest = space.Free+*peer.FreeBytes, max(space.largest, *peer.FreeBytes)
		}
	}
	if space.peers == 0 {
		fmt.Fprintln(r.Log, "warning: the free space was not checked, because no peer that takes new pins has reported it")
		return nil
	}
	return space
}

// add counts the content of an item. A cluster that is too small stores one replica on each peer.
func (s *Space) add(it *item) {
	bytes, copies := it.extent.Bytes, it.options.ReplicationFactorMin
	if copies == api.Everywhere {
		copies = s.peers
	}
	if it.code != "" {
		s.Needed += bytes * uint64(it.code.Width()) / uint64(it.code.Data())
	} else {
		s.Needed += bytes * uint64(min(max(copies, 1), s.peers))
	}
	if !it.sharded && bytes > s.largest {
		s.TooLarge++
	}
}

// warnOfSpace ends a dry run. Each pin was counted with all its blocks, so the estimate is scaled to the distinct ones.
func (r *run) warnOfSpace() {
	s := r.summary.Space
	if s == nil {
		return
	}
	if r.DistinctBytes > 0 && r.DistinctBytes < r.summary.Bytes {
		s.Needed = uint64(float64(s.Needed) * float64(r.DistinctBytes) / float64(r.summary.Bytes))
	}
	if s.Needed > s.Free {
		fmt.Fprintf(r.Log, "warning: the content needs about %s with its replicas, but the peers have %s free; add peers or space, or lower --replication-min\n",
			humanize.IBytes(s.Needed), humanize.IBytes(s.Free))
	}
	if s.TooLarge > 0 {
		fmt.Fprintf(r.Log, "warning: %d pins are larger than the free space of any peer, which is at most %s; add space\n", s.TooLarge, humanize.IBytes(s.largest))
	}
}
