// Package blockrepo is the datastore under the embedded Kubo node. It stores metadata and small
// blocks in Pebble and large blocks in packs, verifies blocks on read, records the corrupt ones,
// and refuses writes before the disk is full.
package blockrepo
