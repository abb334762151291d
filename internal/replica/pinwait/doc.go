// Package pinwait polls the status of pins until enough peers have pinned or unpinned them. The Go
// client and cluster-ctl share it.
package pinwait
