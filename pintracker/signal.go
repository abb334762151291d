package pintracker

// signal wakes a goroutine. Wake-ups never block, and pending ones coalesce.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) wake() {
	select {
	case s <- struct{}{}:
	default:
	}
}
