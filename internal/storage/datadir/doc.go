// Package datadir manages the files of a data directory that are needed before the peer runs:
// identity, cluster membership, settings, format version and lock.
package datadir
