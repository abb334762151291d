// Package pinlist reads lists of pins as a stream: CIDs, paths and gateway URLs, CSV and TSV, JSON
// in any layout, pinset exports, the listings of other pinning services, and the output of 'ipfs pin ls'.
package pinlist
