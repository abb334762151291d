// Package build divides the content of an existing pin into shards. One holder of the pin traverses its DAG
// without storing it, and another takes over after the last complete shard if that one is lost.
package build
