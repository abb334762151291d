// Package release checks that everything earlier releases offered to programs is still there,
// and that new exported Go names have been reviewed.
//
// It compares the Go API, commands, flags, settings, environment variables, routes,
// JSON fields, metrics and alerts. The tests need the build tag e2e, and RELEASES set to
// the directory that .ci/build-releases prints. Releases before the last two need not be
// built: their names are listed in testdata, which UPDATE_RELEASES=1 records again.
// Stored data and mixed versions are tested with real processes in test/e2e.
package release
