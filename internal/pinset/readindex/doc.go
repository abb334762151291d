// Package readindex finds the log index that a consistent read must wait for, without writing to the
// log: the leader confirms with a majority of the voters that no later term has begun
// (docs/internals/decisions/consistent-reads.md).
package readindex
