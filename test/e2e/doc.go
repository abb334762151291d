// Package e2e tests clusters of real processes on the loopback interface, with real disks, sockets and signals.
//
// The tests have the build tag e2e, because together they take minutes:
//
//	make e2e
//	go test -tags e2e -count 1 -v -run TestRealTree ./test/e2e
//
// Tests are parallel, unless they keep all cores busy, need the default ports or fail on a slow response.
// Sizes and rounds are the smallest that prove the behaviour, and FULL_SIZE=1 raises them.
//
// E2E_KEEP=dir keeps the peers' data directories and logs in dir, and
// E2E_SEED=number repeats the random choices of an earlier run.
package e2e
