// Package capacity handles pins that do not fit on this peer's disk. It declines them (asks the
// leader to reallocate them), abandons their partial data, and retries them when there is free space.
package capacity
