// Package reserve keeps a preallocated file that is deleted when the disk fills up, so that the
// peer can still write its Raft log and databases.
//
// Its type appears in the API of consensus, so its path cannot change.
package reserve
