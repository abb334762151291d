// Package backup writes and reads pinset exports, with one JSON pin per line, and makes scheduled
// backups in that format.
package backup
