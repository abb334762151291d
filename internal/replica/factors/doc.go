// Package factors gives the leader default replication factors that can change while it runs.
package factors
