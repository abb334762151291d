// Package faultfs wraps a file system to inject read errors and corruption in tests and
// simulations.
package faultfs
