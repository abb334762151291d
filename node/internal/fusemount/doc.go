// Package fusemount shows the content of an IPFS node in the file system of its machine, by FUSE.
package fusemount
