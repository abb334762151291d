// Package sorted lists pages of pins by time or by size. Times come from an index. Sizes and statuses
// have none, so each page reads all matching pins and keeps only the first positions after its cursor.
package sorted
