// Package gclock keeps writers and garbage collection apart.
package gclock
