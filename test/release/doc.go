// Package release checks that everything earlier releases offered to programs is still there.
//
// It compares the Go API, commands, flags, settings, environment variables, routes,
// JSON fields, metrics and alerts. The tests need the build tag e2e, and RELEASES set to
// a directory that .ci/build-releases has filled. Stored data and mixed versions are
// tested with real processes in test/e2e.
package release
