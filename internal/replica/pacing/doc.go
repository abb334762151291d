// Package pacing gives the leader the grace periods and rate limits of repair, which can change while it runs.
package pacing
