// Package gendag generates DAGs of any size from a seed, without holding them in memory.
package gendag
