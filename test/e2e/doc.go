// Package e2e tests clusters of real processes on the loopback interface, with real disks, sockets and signals.
//
// The tests have the build tag e2e, because together they take minutes:
//
//	make e2e
//	go test -tags e2e -count 1 -v -run TestRealTree ./test/e2e
//
// Tests that mostly wait are parallel, and run after the others.
//
// E2E_KEEP=dir keeps the peers' data directories and logs in dir, and
// E2E_SEED=number repeats the random choices of an earlier run.
package e2e
