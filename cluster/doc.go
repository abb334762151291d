// Package cluster implements the operations of one peer by combining the packages below it.
//
// A request may arrive at any peer. Writes are forwarded to the leader, which reads the pin, runs
// the allocator and proposes a command; if the pin changed concurrently, the command fails and the
// leader decides again. Reads are served from the local pinset, and statuses by querying the holders.
package cluster
