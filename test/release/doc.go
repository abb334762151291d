// Package release checks that the names in the manual of the last release are still there.
//
// It compares the Go API of api, client and the root package, and the commands, flags, settings, environment
// variables, routes, JSON fields, metrics and alerts. The tests need the build tag e2e, and RELEASE set to the
// directory that .ci/build-release prints. test/docs runs that manual's commands, and test/e2e tests the rolling
// upgrade and the stored data of all releases.
package release
