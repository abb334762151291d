// Package layout defines the keys, indexes and values of the pinset database.
package layout
