// Package s3 pins the version of the S3 server that the process tests start; see fixture.StartS3.
// It is a module of its own, so that Holdfast does not depend on the server's modules.
package s3
