// Package decode reads the blocks of erasure-coded stripes from their holders, and computes those that are
// unavailable from the other shards. Every block that it returns matches its hash.
package decode
