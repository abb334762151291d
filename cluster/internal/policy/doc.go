// Package policy keeps existing pins in line with placement policy: it moves pins to peers that
// satisfy their constraints and, on request, applies new cluster defaults to them.
package policy
