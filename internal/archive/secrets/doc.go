// Package secrets writes and reads the part of a backup that an export omits: webhooks and the records
// that have a secret. They are JSON, encrypted with age, so 'age -d' shows them.
package secrets
