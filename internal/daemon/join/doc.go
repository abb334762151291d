// Package join manages a peer's own membership: joining with a token or a deployment secret,
// leaving, and noticing that it has been removed.
package join
