// Package schedule makes the leader back up the cluster's content regularly.
//
// One replicated record has the settings, the credentials and the state of the last attempt. What is
// due, and what is wrong, follows from that record and the clock alone, so a new leader continues where
// the last one stopped and raises the same alert.
package schedule
