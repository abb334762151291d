package fdlimit

import (
	"fmt"
	"syscall"
)

// Budget is how many connections of each kind a peer may have, given its open file limit.
type Budget struct {
	PerAPI  int  // connections of each HTTP API
	Cluster int  // connections of the cluster swarm
	IPFS    int  // connections of the IPFS swarm; QUIC needs no descriptors
	Scarce  bool // the limit is so low that large databases may run out of descriptors
}

const (
	// fixedDescriptors covers logs, listeners, and the files of a running compaction, snapshot or backup.
	fixedDescriptors = 80
	minDescriptors   = 256
	maxPerAPI        = 4096
	// storeDescriptors is the most files that the databases keep open: 512 for the pinset, and 1000
	// each for the pin tracker and the IPFS node.
	storeDescriptors = 2512
)

// ForPeer returns one peer's share of the open file limit when the given number of peers run in
// this process. The Go runtime has already raised the soft limit to the hard limit.
func ForPeer(peers int) (Budget, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return Budget{}, fmt.Errorf("read the open file limit: %w", err)
	}
	return divide(int(min(limit.Cur, 1<<20)) / max(1, peers))
}

func divide(total int) (Budget, error) {
	if total < minDescriptors {
		return Budget{}, fmt.Errorf("the open file limit allows %d descriptors, but a peer needs at least %d (65536 recommended): "+
			"raise LimitNOFILE in the systemd unit, 'ulimit -n', or --ulimit nofile of the container", total, minDescriptors)
	}
	rest := total - fixedDescriptors
	scarce := rest < storeDescriptors*3/2
	// Give the stores their descriptors first, but always leave some for connections.
	rest = max(rest-storeDescriptors, rest/3, minDescriptors-fixedDescriptors)
	return Budget{
		Scarce:  scarce,
		PerAPI:  min(maxPerAPI, rest/16), // there are four APIs
		Cluster: rest / 8,
		IPFS:    rest / 4,
	}, nil
}
