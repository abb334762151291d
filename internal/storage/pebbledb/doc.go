// Package pebbledb opens a peer's Pebble databases with shared tuning, a fence against write
// errors, and corruption detection.
package pebbledb
