// Package scrub verifies that pinned content is still complete, and marks pins with missing or
// corrupt blocks as lost so that the tracker fetches them again.
package scrub
