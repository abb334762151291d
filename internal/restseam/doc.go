// Package restseam declares what the daemon gives the REST API beyond its released dependencies.
// It is internal so that package restapi exports none of it.
package restseam
