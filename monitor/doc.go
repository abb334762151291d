// Package monitor is the cluster's failure detector. Every peer sends periodic reports to the
// leader, which marks peers up, suspect or down and replies with the changes in its view. It also
// detects two processes that run with the same identity.
package monitor
