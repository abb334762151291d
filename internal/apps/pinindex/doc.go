// Package pinindex reads and writes a published pinset: a hash-sharded tree of DAG-CBOR blocks that
// lists pins without linking to them. Equal sets of entries have equal roots, and updating, verifying
// and comparing indexes visit only the subtrees that differ. Every block is treated as untrusted.
//
// docs/reference/pinset-format.md specifies the format.
package pinindex
