// Package recordtest provides a table of records for tests, on a pinset in memory.
package recordtest
