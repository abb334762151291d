// Package workertest runs background workers in a test and checks what they report.
package workertest
