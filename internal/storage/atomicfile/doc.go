// Package atomicfile writes files that a crash leaves whole, or does not let appear.
package atomicfile
