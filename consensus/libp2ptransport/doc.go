// Package libp2ptransport carries Raft's connections over libp2p streams. It accepts only allowed
// peers and limits the size of their messages.
package libp2ptransport
