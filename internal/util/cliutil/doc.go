// Package cliutil has the command-line code that cluster-ctl and cluster-service share: flags in
// any position, grouped and wrapped help, usage errors, suggestions, shell completion and man pages.
package cliutil
