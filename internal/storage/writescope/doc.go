// Package writescope ties block writes to the sync that acknowledges them, so that the sync fails if
// a disk was lost in between, and only for the writers that may have used that disk.
// It also lets the store keep the blocks of one writer together.
package writescope
