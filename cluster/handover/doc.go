// Package handover manages pre-existing pins: those on a peer's IPFS node that the cluster did not
// create. It lists and removes them, and drops each once the cluster keeps the same content.
package handover
