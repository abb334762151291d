// Package fusemount mounts a node's content with FUSE. It wraps Kubo's file systems with timeouts,
// error mapping and protection from GC.
package fusemount
