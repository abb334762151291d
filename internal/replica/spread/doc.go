// Package spread groups peers into failure domains by their tags, and says how evenly a set of them is spread.
// Copies, shards and voters are all chosen by its Overlap (INV-SPREAD), and health reports on its Zones. It is pure.
package spread
