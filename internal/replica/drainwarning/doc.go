// Package drainwarning warns of what only one peer has, and neither a drain nor its removal moves: its node's
// IPNS keys, MFS tree and own pins, its unfinished uploads, and the only scheduled backups. It refuses the removal of a peer
// that has the last copy of a key.
package drainwarning
