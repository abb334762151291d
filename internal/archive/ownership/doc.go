// Package ownership gives what root creates to the owner of the directory around it, so that one command under
// sudo does not lock that user out. It changes no owner for other users, or on a file system that refuses.
package ownership
