// Package writescope ties block writes to the sync that acknowledges them, so that the sync fails if
// a disk was lost in between, and only for the writers that may have used that disk.
package writescope
