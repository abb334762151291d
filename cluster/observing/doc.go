// Package observing serves read-only diagnostics: the connection graph, bandwidth counters, and
// peer metrics in the format of IPFS Cluster. It depends on the other use cases only through
// interfaces; internal/daemon wires it up.
package observing
