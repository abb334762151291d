// Package atomicfile writes files so that a crash never leaves partial content.
package atomicfile
