// Package conformance is the test suite that every implementation of contract.Node must pass.
package conformance
