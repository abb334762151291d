// Package defaultcode decides which pins get the erasure code of their namespace, and which other codes it may ask for.
package defaultcode
