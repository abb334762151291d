// Package dist keeps a software distribution site in a cluster, in the layout of dist.ipfs.tech.
//
// A site is one UnixFS directory, and each of its roots is a pin. Every change uploads a new root that
// links to the unchanged directories of the old one. The file site.json in a root lists its releases;
// everything outside the releases' directories is generated from it.
//
// Publishers take no lock. Each lists the site's pins after it has added its own, and merges the roots
// if there are several. Of two concurrent publishers at least one sees the other's root.
package dist
