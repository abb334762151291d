// Package audit scans a complete pinset to verify its derived data or to hash its content.
package audit
