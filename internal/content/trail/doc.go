// Package trail reads the blocks along a UnixFS path from another member in one round trip. A request for a block
// carries the rest of the path as a second, inline CID, and the member adds the blocks to which that leads. A member of
// an earlier release takes that CID for a block that it lacks.
package trail
