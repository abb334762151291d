// Package alerts builds alerts from their fields and the catalog, and decides when they start and end.
package alerts
