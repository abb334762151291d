// Package platforms checks that the programs type-check on every supported platform.
package platforms
