package adder

import (
	"github.com/holdfast-ipfs/holdfast/internal/adderseam"
	"github.com/holdfast-ipfs/holdfast/internal/replica/writeack"
)

// clusterParts are the methods of a cluster beyond those of Cluster. The daemon's has them all. With another, an
// add omits the steps whose part is nil.
type clusterParts struct {
	acks   writeack.Cluster
	reader adderseam.ConsistentReader
	pins   adderseam.PinReader
	lister adderseam.PinLister
}

// partsOf adapts a cluster that was written against a release.
func partsOf(cluster Cluster) (parts clusterParts) {
	parts.acks, _ = cluster.(writeack.Cluster)
	parts.reader, _ = cluster.(adderseam.ConsistentReader)
	parts.pins, _ = cluster.(adderseam.PinReader)
	parts.lister, _ = cluster.(adderseam.PinLister)
	return parts
}

// WithCluster returns an Adder that allocates and pins through cluster. It shares the limits of a.
func (a *Adder) WithCluster(cluster Cluster) *Adder {
	derived := *a
	derived.deps.Cluster, derived.cluster = cluster, partsOf(cluster)
	return &derived
}
