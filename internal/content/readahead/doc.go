// Package readahead requests blocks from other peers before a reader of a DAG needs them.
package readahead
