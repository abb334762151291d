// Package pebbledb opens a peer's own Pebble databases, each calm when its disk fails, and tells which are damaged.
package pebbledb
