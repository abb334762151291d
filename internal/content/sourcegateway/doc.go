// Package sourcegateway holds what the settings, the node, the tracker and the builder of shards share about
// ipfs.source_gateways: the syntax of its URLs, and how the list, the order of reads and failures pass between
// them. The HTTP client is in node/internal/peerfetch.
package sourcegateway
