package orbitdb

import (
	"context"
	"sync"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
	"github.com/holdfast-ipfs/holdfast/internal/util/caller"
)

const (
	maxWalks       = 4 // requests that walk a log at once on one peer
	maxTenantWalks = 1 // of those, in each namespace but the default one
	queueTimeout   = 30 * time.Second
)

// walkLimit bounds the concurrent walks. A walk may take an hour, so one tenant cannot run all of them.
type walkLimit struct {
	all chan struct{} // semaphore

	mu      sync.Mutex
	tenants map[string]chan struct{} // semaphores by namespace
}

func newWalkLimit() *walkLimit {
	return &walkLimit{all: make(chan struct{}, maxWalks), tenants: map[string]chan struct{}{}}
}

// acquire waits until the caller in ctx may start a walk.
func (l *walkLimit) acquire(ctx context.Context) (release func(), err error) {
	own, deadline := l.semaphore(caller.Of(ctx).In()), time.After(queueTimeout)
	wait := func(semaphore chan struct{}, who string) error {
		select {
		case semaphore <- struct{}{}:
			return nil
		case <-deadline:
			return api.Errorf(api.CodeRateLimited, "%s is already walking as many logs as it may (%d); try again later, or use another peer", who, cap(semaphore))
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err := wait(own, "this namespace"); err != nil {
		return nil, err
	}
	if err := wait(l.all, "this peer"); err != nil {
		<-own
		return nil, err
	}
	return func() { <-l.all; <-own }, nil
}

func (l *walkLimit) semaphore(namespace string) chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.tenants[namespace] == nil {
		size := maxTenantWalks
		if namespace == api.DefaultNamespace {
			size = maxWalks
		}
		l.tenants[namespace] = make(chan struct{}, size)
	}
	return l.tenants[namespace]
}
