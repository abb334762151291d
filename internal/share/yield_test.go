package share

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLongRequestsQueueByNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory, slots := NewMemory(1<<20), NewSlots("slots", 10)
		begin := func(namespace string) (request *Request, work func()) {
			ctx, request := Begin(t.Context(), memory, slots)
			if request.Identify(namespace) != nil || request.HoldNow(1) != nil {
				t.Fatal(request.Refusal())
			}
			return request, func() { _ = new(Peak).Raise(ctx, 0) }
		}
		long, workLong := begin("a")
		other, workOther := begin("b")
		time.Sleep(timeSlice)
		short, workShort := begin("a")

		queue := short.memory.runQueue()
		queue.Yield()
		queue.head <- struct{}{} // a request of the namespace waits for a core
		resumed := make(chan struct{}, 1)
		go func() { workLong(); resumed <- struct{}{} }()
		workShort() // synctest reports a deadlock if these wait
		workOther()
		if synctest.Wait(); len(resumed) > 0 {
			t.Error("a request ran beyond its time slice")
		}
		<-queue.head
		<-resumed
		queue.head <- struct{}{}
		workLong() // in its next slice

		for _, request := range []*Request{long, other, short} {
			request.End()
		}
		time.Sleep(timeSlice)
		if workLong(); len(memory.queues) > 0 {
			t.Errorf("%d queues outlive their requests", len(memory.queues))
		}
	})
}
