// Package drift raises an alert for each setting that differs between peers that should agree on it.
package drift
