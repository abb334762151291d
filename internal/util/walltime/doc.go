// Package walltime compares stored times with a clock that may have been set back since.
package walltime
