// Package spool buffers responses for clients that are not reading yet, in memory and in temporary
// files, within a shared size budget.
//
// Its type appears in the API of restapi and ipfsproxy, so its path cannot change.
package spool
