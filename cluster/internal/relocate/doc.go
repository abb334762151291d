// Package relocate holds the steps that repair, drain, rebalance and policy share: scanning the
// pinset, polling holders, and handing a pin over without lowering its number of complete copies.
package relocate
