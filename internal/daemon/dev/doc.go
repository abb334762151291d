// Package dev runs a complete cluster in one process on loopback, for `cluster-service dev`.
package dev
