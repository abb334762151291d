// Package slow marks tests that take seconds, so that "go test ./..." stays quick.
// "make slow" and CI run them.
package slow
