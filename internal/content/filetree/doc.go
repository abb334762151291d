// Package filetree walks the local files of an add or a sync.
package filetree
