package adder

// WithCluster returns an Adder that allocates and pins through cluster. It shares the limits of a.
func (a *Adder) WithCluster(cluster Cluster) *Adder {
	derived := *a
	derived.deps.Cluster = cluster
	return &derived
}
