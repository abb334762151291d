// Package sim runs complete peers on a simulated, faulty network and checks the cluster's invariants.
//
// A Cluster runs in a testing/synctest bubble, with simulated time and no sockets or real files.
// DESIGN.md describes what is simulated and how to run it.
package sim
