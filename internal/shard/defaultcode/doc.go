// Package defaultcode decides which pins get the erasure code of their namespace.
package defaultcode
