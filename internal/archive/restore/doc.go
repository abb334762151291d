// Package restore puts a snapshot of a content backup into a running cluster, through its REST API. It runs
// the importer on the snapshot's pinset, and sends each batch of pins together with its blocks. Every
// request can be repeated, and content that the cluster has is skipped, so a second run resumes the first.
package restore
