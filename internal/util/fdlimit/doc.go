// Package fdlimit bounds the connections that others can make a peer open. Raft and the stores
// must never see EMFILE, which they treat as a fatal disk failure.
package fdlimit
