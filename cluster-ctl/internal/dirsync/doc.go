// Package dirsync is 'cluster-ctl sync'. It builds the DAG of local files, compares it with the caller's pins, and
// uploads the difference. It keeps no state between runs: see docs/internals/decisions/sync.md.
package dirsync
