// Package extract saves a download from an untrusted source. It writes to a temporary directory
// through an os.Root, and moves the result into place only when it is complete.
package extract
