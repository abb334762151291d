// Package source lists the pins of a Kubo node, through its RPC API, or of a pinning service, for
// 'cluster-ctl import-pins'.
package source
