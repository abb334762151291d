// Package scratch keeps the bookkeeping of one large operation, such as the blocks that a traversal has
// visited, in a temporary database with a fixed amount of memory. Nothing in it survives a restart.
package scratch
