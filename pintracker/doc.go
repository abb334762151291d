// Package pintracker makes the local IPFS node hold the pins that the pinset allocates to this peer.
//
//	pinset --> follower --> reconciler --> fetcher --> pinner --> node
//	                          |  ^  `----> unpinner --------------^
//	                          v  `-------- scrubber --------------'
//	                         store
//
// The reconciler owns one status record per pin. The follower passes it the CIDs that changed;
// fetcher, pinner and unpinner do the work that the records queue; the scrubber verifies that
// pinned content is still complete. See DESIGN.md.
package pintracker
