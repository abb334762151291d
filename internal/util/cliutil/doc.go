// Package cliutil has the command-line code that cluster-ctl and cluster-service share: flags in
// any position, wrapped help, usage errors, shell completion and man pages.
package cliutil
