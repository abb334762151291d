package pintracker

// OldLayout reports whether the status store still has the layout of the first release; see
// Config.KeepLayout.
func (t *Tracker) OldLayout() bool { return t.reconciler.store.OldLayout() }

// UpgradeLayout moves the status store to the current layout, after which the first release
// refuses to open it. It may be called while the tracker runs.
func (t *Tracker) UpgradeLayout() error { return t.reconciler.store.Upgrade() }
