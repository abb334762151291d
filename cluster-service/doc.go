// Cluster-service runs and administers one peer of a Holdfast cluster: an IPFS node, a replica of
// the pinset, and the HTTP APIs.
package main
