// Package catalog describes every kind of alert: its severity, its remedy and when it ends. The table in
// docs/reference/health.md is generated from it. Package api imports it, so it spells the names out.
package catalog
