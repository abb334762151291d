// Package pinlist reads lists of pins as a stream: CIDs, paths and gateway URLs, CSV and TSV, JSON
// in any layout, pinset exports, and the output of 'ipfs pin ls'.
package pinlist
