// Package leading runs the leader's background loops and answers the requests that control them. It
// manages voters, the command version and maintenance, and runs repair, drain, rebalance, policy
// changes and expiry, which are implemented under cluster/internal.
package leading
