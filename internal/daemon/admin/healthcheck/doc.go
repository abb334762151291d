// Healthcheck is the health check of the container image.
//
// It gives the result of "cluster-service health ready", but starts that program only if the peer is not ready, to
// print the reason. Initializing that program's packages takes as much CPU time as ten seconds of an idle peer, so this
// one imports only the standard library.
package main
