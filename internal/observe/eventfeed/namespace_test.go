package eventfeed

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// recreatedLog is a log whose namespace can be created again.
type recreatedLog struct {
	*memoryLog
	created atomic.Uint64
}

func (l *recreatedLog) NamespaceCreated(string) uint64 { return l.created.Load() }

// The tokens of a removed namespace are checked only once a second. Its streams must not carry the events of
// a new namespace with the same name until then.
func TestStreamEndsWhenItsNamespaceIsCreatedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &recreatedLog{memoryLog: newLog()}
		s := subscribe(t, New(log), api.EventQuery{After: id(0), EventFilter: api.EventFilter{Namespace: "a"}}, 0, nil)
		log.add(4, 100)
		pass(time.Second)
		log.created.Store(5)
		log.add(4, 100)
		pass(time.Second)
		if len(s.events) != 2 || api.CodeOf(s.err) != api.CodeNotFound {
			t.Errorf("events %v, error %v; want 2 and 4, then not_found", s.events, s.err)
		}
	})
}
