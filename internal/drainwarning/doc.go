// Package drainwarning finds what a drain leaves behind on an IPFS node: its own pins and IPNS keys.
package drainwarning
