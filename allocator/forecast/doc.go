// Package forecast simulates placing a pinset on a hypothetical cluster and reports how full each
// peer gets. It backs 'cluster-ctl allocations simulate'.
package forecast
