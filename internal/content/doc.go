// Package content reads files, directories and DAGs for the REST API. It needs only single blocks
// from the local node, and takes the others from the cluster's peers without storing them, so it
// works on any peer and with an embedded or external node.
package content
