// Package backup writes and reads exports of the pinset, with one JSON object per line, and makes
// scheduled backups in that format.
//
// A pin of the default namespace is a line in IPFS Cluster's format. If it has claim records, they
// are in its field "claims", which other readers ignore. Namespaces, tokens, records and the claims of other
// namespaces are lines of their own types, which readers without namespaces refuse.
package backup
