// Package takedown leads from an abuse report to its content and to the namespaces that store it. The rules
// themselves are in internal/pinset/denyrules.
package takedown
