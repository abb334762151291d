// Package spindisk simulates a spinning disk for real processes. It serves a disk image through FUSE, for
// use under a loop device, and counts and delays the requests that the kernel sends to it.
package spindisk
