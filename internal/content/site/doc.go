// Package site passes to the gateway which version of a followed or cluster-owned name it serves.
package site
