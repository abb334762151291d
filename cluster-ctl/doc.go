// Cluster-ctl is the command-line client of a Holdfast cluster. It uses the REST API of a peer to
// add files, manage pins and peers, and show their status.
package main
