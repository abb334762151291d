// Package adderseam declares what the daemon gives the adder beyond its released dependencies.
// It is internal so that package adder exports none of it.
package adderseam
