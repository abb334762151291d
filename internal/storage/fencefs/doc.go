// Package fencefs hides disk write errors from Pebble and reports them to the database's owner,
// which can then shut down cleanly.
package fencefs
