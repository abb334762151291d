// Package importer stores an export, or another list of pins, in a pinset. It validates the entire input
// first, and then sends it in batches that can be repeated.
package importer
