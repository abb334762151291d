package follow

import (
	"time"

	"github.com/holdfast-ipfs/holdfast/api"
)

// checkActive fails if a namespace is suspended.
func (d *Deps) checkActive(name string) error {
	namespace, _ := d.Pinset.Namespace(name)
	return namespace.CheckActive()
}

// pauseIfSuspended reports whether the follow's namespace is suspended. That shows as the follow's last
// error, but starts no alert.
func (w *worker) pauseIfSuspended() bool {
	err := w.deps.checkActive(w.namespace)
	if err == nil {
		return false
	}
	w.await(api.Cid{})
	w.nextCheck = time.Time{} // due once it is resumed
	w.mu.Lock()
	defer w.mu.Unlock()
	w.health.LastError, w.health.FailingSince = errorText(w.namespace, err), w.deps.now()
	return true
}
