// Package syntax parses the values that users type: sizes, durations, times and tags. Settings,
// flags, REST parameters and files all use it.
package syntax
