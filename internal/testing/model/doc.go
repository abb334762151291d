// Package model is the combined test: one workload of every writing operation, a model of what the cluster has
// promised, and an oracle that compares the two. It uses a cluster only through its HTTP APIs and a Driver.
// See DESIGN.md.
package model
