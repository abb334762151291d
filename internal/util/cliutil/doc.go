// Package cliutil is what the command lines of both programs have in common: flags stand anywhere, and the program tells of itself.
package cliutil
