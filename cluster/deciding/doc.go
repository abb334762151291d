// Package deciding is the write path for pins. Pins accepts requests on any peer and forwards them
// to the leader. There, Decider applies defaults, chooses holders with package allocator, enforces
// the unpin guard, and proposes the command to the Raft log. See
// docs/internals/decisions/writes.md.
package deciding
