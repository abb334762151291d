// Package diskformat keeps a data directory in the first release's formats until the cluster
// version is raised, so that the peer can be rolled back. Two formats differ: the status store's
// layout, and pack files. The first release rejects the new layout but would silently miss blocks
// in pack files, so the layout always changes first.
package diskformat
