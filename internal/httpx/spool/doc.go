// Package spool buffers responses for clients that are not reading yet, in memory and in temporary
// files, within a shared size budget.
package spool
