// Package packloss is how the embedded IPFS node tells the pin tracker that packs are missing. The node
// knows which blocks it has lost, and the tracker finds their pins. It is internal so that neither
// package exports any of it.
package packloss
