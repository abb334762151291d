// Package target stores the files of a backup archive in a directory or an S3 bucket. It knows
// nothing of their content.
package target
