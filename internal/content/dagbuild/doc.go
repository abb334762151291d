// Package dagbuild builds UnixFS DAGs with the same CIDs as ipfs add. Peers use it for adds, and cluster-ctl for sync.
package dagbuild
