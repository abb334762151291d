// Package lease keeps the blocks of running writes from GC until their pins have had time to arrive.
package lease
