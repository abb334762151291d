// Package gcwatch lets a listing of GC roots name DAGs that the run must keep only if a block arrives. It is
// internal so that package node exports none of it.
package gcwatch
