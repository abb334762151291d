// Package versions is the peer's side of 'cluster-ctl sync'. The versions of a name, and the parts of its unfinished
// uploads, are claims whose keys derive from that name. They are thus independent of other pins of the same content.
package versions
