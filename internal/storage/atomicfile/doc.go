// Package atomicfile writes files so that a crash never leaves partial content. Rewrite is for the files
// of users, and the other functions for those that a program keeps for itself.
package atomicfile
